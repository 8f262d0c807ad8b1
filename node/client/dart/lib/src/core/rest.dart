import 'dart:async';

/// Decides when a client in the background closes its connection, and when it opens one again.
final class Rest {
  Rest(this._delay, {required this.onRest, required this.onWake});

  final Duration _delay;
  final void Function() onRest;
  final void Function() onWake;
  bool _isInBackground = false;
  bool _hasEnded = false;
  int _calls = 0;
  Timer? _timer;

  bool isResting = false;

  bool get isInBackground => _isInBackground;

  set isInBackground(bool value) {
    _isInBackground = value;
    if (!value || !isResting) wake();
  }

  /// Keeps the client awake during a call of the app, and for the delay after it.
  Future<T> during<T>(Future<T> call) {
    _calls++;
    wake();
    return call.whenComplete(() {
      _calls--;
      wake();
    });
  }

  void wake() {
    _timer?.cancel();
    if (_hasEnded) return;
    if (isResting) {
      isResting = false;
      onWake();
    }
    if (!_isInBackground || _calls > 0) return;
    _timer = Timer(_delay, () {
      isResting = true;
      onRest();
    });
  }

  void end() {
    _hasEnded = true;
    _timer?.cancel();
  }
}
