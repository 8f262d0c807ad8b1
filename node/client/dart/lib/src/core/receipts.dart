import 'dart:async';

import '../api/errors.dart';
import 'event_queue.dart';
import 'frame.dart';
import 'link.dart';
import 'timing.dart';

/// Tells the node which direct messages the client has read, so that their senders get `delivered`.
///
/// A receipt covers all earlier messages of its session. So once a message was dropped, the session
/// must send none while that sender may still wait. If another receipt is due in that time, the
/// client replaces the session, and the senders of both messages get no `delivered` from it.
final class Receipts {
  Receipts(this._link, this._events);

  static const _longestTimeoutMillis = 60000; // of a sender

  final Link _link;
  final EventQueue _events;
  Frame? _unconfirmed; // the last message that was read
  int _withheldUntil = 0;
  bool _isRestartQueued = false;

  static bool _needsReceipt(Frame deliver) =>
      deliver.text('ack') == 'owner' &&
      deliver.optional('at') == null &&
      const {'', 'client', 'service'}.contains(deliver.text('kind'));

  static bool _needsAck(Frame deliver) =>
      deliver.text('ack') == 'client' && deliver.optional('at') == null;

  void onRead(Frame deliver) {
    if (!_needsReceipt(deliver)) return;
    if (now < _withheldUntil) return _restart();
    if (_unconfirmed == null) scheduleMicrotask(flush);
    _unconfirmed = deliver;
  }

  /// A message that finds no listener is refused. One that finds the queue full may come again.
  void onDropped(Frame deliver) {
    if (_events.isWanted) {
      if (_needsReceipt(deliver)) _withheldUntil = now + _longestTimeoutMillis;
    } else if (_needsReceipt(deliver) || _needsAck(deliver)) {
      _link.send({..._ackOf(deliver), 'code': Code.refused.number});
    }
  }

  void flush() {
    final deliver = _unconfirmed;
    if (deliver == null) return;
    _unconfirmed = null;
    _link.send(_ackOf(deliver));
  }

  static Fields _ackOf(Frame deliver) => {
    'type': 'ack',
    'id': deliver.text('id'),
    'instance': deliver.text('instance'),
  };

  /// It waits for the app, because the next session would otherwise find the queue full again.
  void _restart() {
    if (_isRestartQueued) return;
    _isRestartQueued = true;
    const error = ImrouteException(Code.overloaded, 'direct messages were dropped unread');
    _events.add(null, onHandled: () => _link.fail(error));
  }
}
