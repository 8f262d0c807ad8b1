import '../api/errors.dart';
import '../api/recipient.dart';
import '../core/calls.dart';
import '../core/frame.dart';
import '../core/hash.dart';
import '../core/owner.dart';
import '../core/queries.dart';
import '../core/session.dart';

final class _Mark {
  _Mark(this.name, this.owner, this.peer, this.seq);

  final String name;
  final Owner? owner;
  final Recipient peer;
  BigInt seq;
  bool isSending = false;

  Fields toFields() => {...peer.peerFields, 'seq': seq};
}

/// The read marks that the store does not have yet. They are saved, and repeated until it has.
final class Marks {
  Marks(this._session);

  static const _prefix = 'mark-';

  final Session _session;
  final _all = <_Mark>{};

  Iterable<_Mark> get _own => _all.where((mark) => _session.saved.owns(mark.owner));

  void restore(Map<String, Frame> saved) => _all.addAll([
    for (final MapEntry(key: name, value: entry) in saved.entries)
      if (name.startsWith(_prefix))
        _Mark(name, Owner.of(entry), peerOf(entry, ''), entry.big('seq')),
  ]);

  void add(Recipient peer, BigInt seq) {
    final mark =
        _own.where((mark) => mark.peer == peer).firstOrNull ??
        _Mark('$_prefix${randomNumber()}', _session.saved.owner, peer, BigInt.zero);
    if (seq <= mark.seq || _session.ended != null) return;
    _all.add(mark..seq = seq);
    _session.inBackground(_session.saved.write(mark.name, mark.toFields));
    send();
  }

  void send() {
    for (final mark in _own.where((mark) => !mark.isSending)) {
      _session.inBackground(_send(mark));
    }
  }

  void clear() => _own.toList().forEach(_remove);

  Future<void> _send(_Mark mark) async {
    mark.isSending = true;
    for (var failures = 0; await _session.whenOnline() && _own.contains(mark);) {
      final seq = mark.seq;
      try {
        await _session.changeOwn('mark', mark.peer, seq, onLoss: OnLoss.cancel);
      } on ImrouteException catch (error) {
        if (!error.isPermanent || _session.ended != null) {
          await _session.pauseAfter(error, ++failures);
          continue;
        }
        _session.events.report(error);
      }
      if (seq == mark.seq) _remove(mark);
    }
    mark.isSending = false;
  }

  void _remove(_Mark mark) {
    if (_all.remove(mark)) _session.inBackground(_session.saved.delete(mark.name));
  }
}
