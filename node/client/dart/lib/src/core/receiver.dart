import '../api/errors.dart';
import '../api/events.dart';
import '../api/message.dart';
import 'frame.dart';
import 'link.dart';
import 'session.dart';

/// Takes each `deliver`: drops repeats, passes the rest on, and acknowledges what was handled.
final class Receiver {
  Receiver(this._session);

  static const _remembered = 1024; // instances, and ids of each

  final Session _session;

  /// By instance and id: the link that waits for the acknowledgement, or null after that.
  final _seen = <String, Map<String, Link?>>{};
  bool _isDropping = false;

  /// The first and the highest `at` that were passed on without sync. Stored messages come in that
  /// order, so the range recognises repeats that [_seen] has forgotten. A number below the range
  /// may be a new one from another cluster.
  BigInt? _firstStored;
  BigInt _lastStored = BigInt.zero;

  /// Of the newest session whose frames are being handled.
  BigInt epoch = BigInt.zero;

  void onDeliver(Link link, Frame deliver) {
    if (deliver.big('epoch') < epoch) return;
    final isCovered = _session.resume?.count(deliver) ?? false;
    final at = deliver.optional('at');
    if (at != null && _session.sync.isWanted) {
      // A sync that begins late in a session repeats what has come since the login.
      if (_seen['stored']?.containsKey(at) ?? false) return;
      return _session.sync.onChange(deliver);
    }
    if (at != null && _isInStoredRange(deliver.big('at'))) return;
    final ids = _idsOf(at == null ? deliver.text('instance') : 'stored');
    final id = at ?? deliver.text('id');
    final wantsAck = at == null && deliver.text('ack') == 'client';
    void acknowledge() {
      final link = ids[id];
      if (link == null) return;
      ids[id] = null;
      link.send({'type': 'ack', 'id': id, 'instance': deliver.text('instance')});
    }

    if (ids.containsKey(id)) {
      link.receipts?.onRead(deliver);
      final wasHandled = ids[id] == null;
      if (wantsAck) ids[id] = link;
      if (wasHandled) acknowledge();
      return;
    }
    final isAnswer = deliver.optional('re') != null;
    final isRequest = deliver.text('kind') == 'service';
    if (!isAnswer && !isRequest && !_hasCapacity()) {
      if (isCovered && _isDropping) _session.resume?.report(gap: true);
      return link.receipts?.onDropped(deliver);
    }
    link.receipts?.onRead(deliver);
    if (at != null) _extendStoredRange(deliver.big('at'));
    ids[id] = wantsAck ? link : null;
    if (ids.length > _remembered) ids.remove(ids.keys.first);
    if (isAnswer || isRequest) {
      isAnswer ? _session.calls.onAnswer(deliver) : _session.services.onRequest(deliver);
      acknowledge();
    } else {
      final event = MessageReceived(messageOf(deliver, _session.user));
      _session.events.add(event, size: deliver.payload.size, onHandled: acknowledge);
    }
  }

  bool _isInStoredRange(BigInt at) => at >= (_firstStored ?? at) && at <= _lastStored;

  void _extendStoredRange(BigInt at) {
    _firstStored ??= at;
    if (at > _lastStored) _lastStored = at;
  }

  Map<String, Link?> _idsOf(String instance) {
    final ids = _seen[instance] = _seen.remove(instance) ?? {};
    if (_seen.length > _remembered) _seen.remove(_seen.keys.first);
    return ids;
  }

  bool _hasCapacity() {
    final events = _session.events;
    if (events.isFull && !_isDropping) {
      const error = ImrouteException(Code.overloaded, 'live messages were dropped unread');
      events.add(const BackgroundError(error));
    }
    _isDropping = events.isFull;
    return events.isWanted && !events.isFull;
  }
}
