import 'dart:async';
import 'dart:math';

import '../api/errors.dart';
import 'calls.dart';
import 'session.dart';
import 'timing.dart';

/// Gives one session the next token before the present one expires.
final class Renewal {
  Renewal(this._session, this._token, int validMillis) {
    _expireIn(validMillis);
  }

  static const _earliestMillis = 120000; // before the expiry
  static const _shortestPause = 250;

  final Session _session;
  String _token;
  int _expiry = 0;
  Timer? _timer;
  bool _isCancelled = false;

  void cancel() {
    _isCancelled = true;
    _timer?.cancel();
  }

  void _expireIn(int millis) {
    if (millis <= 0 || _isCancelled) return;
    _expiry = now + millis;
    _timer = after(max(millis - min(millis ~/ 3, _earliestMillis), _shortestPause), _renew);
  }

  Future<void> _renew() async {
    try {
      final token = await _session.nextToken();
      if (token != _token && !_isCancelled) {
        final renew = Call({'type': 'renew', 'token': token}, onLoss: OnLoss.cancel);
        final result = await _session.calls.add(renew);
        _token = token;
        if (result.integer('count') > 0) _session.onPermissionsChanged();
        return _expireIn(result.integer('token_ms'));
      }
    } on ImrouteException catch (error) {
      if (!_isCancelled) _session.events.report(error);
    }
    _expireIn(_expiry - now);
  }
}
