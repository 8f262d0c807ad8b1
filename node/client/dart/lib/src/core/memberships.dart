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
    } on ImrouteException {
      if (_all[of] == membership && !membership.isConfirmed) _all.remove(of);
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
      if (!membership.isConfirmed) continue;
      unawaited(
        _session.establish(
          membership.join,
          isWanted: () => _all[of] == membership,
          onRefused: (error) => _end(of, error),
        ),
      );
    }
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
