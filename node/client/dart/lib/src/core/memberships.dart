import 'dart:async';

import '../api/errors.dart';
import '../api/events.dart';
import '../api/recipient.dart';
import 'calls.dart';
import 'frame.dart';
import 'session.dart';

final class _Membership {
  _Membership(this.join);

  final Fields join;
  bool isConfirmed = false; // until then, the call itself is repeated
}

/// The groups and services that each new session joins again.
final class Memberships {
  Memberships(this._session);

  final Session _session;
  final _all = <Recipient, _Membership>{};

  bool has(Recipient of) => _all.containsKey(of);

  Future<void> join(Recipient of, {int? capacity}) async {
    final fields = {'type': 'join', ..._fieldsOf(of), 'count': capacity};
    final membership = _all[of] = _Membership(fields)..isConfirmed = _all[of]?.isConfirmed ?? false;
    try {
      await _session.call(Call(fields, onSuccess: (_) => membership.isConfirmed = true));
    } on ImrouteException catch (error) {
      if (_all[of] != membership || membership.isConfirmed) rethrow;
      if (_session.resume == null || error.isPermanent || of.kind != RecipientKind.group) {
        _all.remove(of);
      } else {
        membership.isConfirmed = true;
        if (_session.isOnline) unawaited(_rejoin(of, membership, isLate: true));
      }
      rethrow;
    }
  }

  Future<void> leave(Recipient of) {
    _all.remove(of);
    return _session.call(Call({'type': 'leave', ..._fieldsOf(of)}));
  }

  static Fields _fieldsOf(Recipient of) =>
      of.kind == RecipientKind.group ? {'to': of.name} : of.fields;

  void restore() {
    for (final MapEntry(key: of, value: membership) in _all.entries) {
      if (membership.isConfirmed) unawaited(_rejoin(of, membership));
    }
  }

  /// A group that is joined late was left out of the replay, which is a gap.
  Future<void> _rejoin(Recipient of, _Membership membership, {bool isLate = false}) {
    var hasFailed = false;
    return _session.establish(
      membership.join,
      isWanted: () => _all[of] == membership,
      onRefused: (error) => _end(of, error),
      onRetry: () => hasFailed = true,
      onSuccess: (_) {
        if (of.kind != RecipientKind.group) return;
        if (isLate || hasFailed) _session.resume?.report(gap: true);
      },
    );
  }

  void onLeave(Frame leave) {
    final kind = leave.text('kind') == 'service' ? RecipientKind.service : RecipientKind.group;
    final reason =
        leave.integer('code') == 0 ? const ImrouteException(Code(21), '') : errorOf(leave);
    _end(Recipient(kind, leave.text('to')), reason);
  }

  void _end(Recipient of, ImrouteException reason) {
    _all.remove(of);
    _session.events.add(MembershipEnded(of, reason));
  }
}
