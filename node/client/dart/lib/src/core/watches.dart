import 'dart:async';

import '../api/errors.dart';
import '../api/results.dart';
import 'calls.dart';
import 'frame.dart';
import 'session.dart';

/// One watch at the node, which all its listeners share.
abstract base class _Watch<T extends Object> {
  _Watch(this.target);

  final Fields target;
  final listeners = <MultiStreamController<T>>{};
  T? last;

  void publish(T value) {
    last = value;
    for (final listener in listeners) {
      listener.add(value);
    }
  }

  void end([ImrouteException? error]) {
    for (final listener in listeners) {
      if (error != null) listener.addError(error);
      listener.close().ignore();
    }
  }
}

final class _PresenceWatch extends _Watch<Presence> {
  _PresenceWatch(String id)
    : super({
        'ids': [id],
      });

  BigInt _epoch = BigInt.zero;

  void take(Frame frame) {
    final (epoch, isOnline) = (frame.big('epoch'), frame.flag('online'));
    if (epoch > BigInt.zero) {
      final hasEnded = epoch == _epoch && last?.isOnline == false;
      final isUnblocked = frame.optional('first') != null;
      if (!isUnblocked && (epoch < _epoch || hasEnded && isOnline)) return; // the node lags
      _epoch = epoch;
    }
    final lastSeen = frame.time('last_seen');
    if (last?.isOnline == isOnline && (lastSeen == null || lastSeen == last?.lastSeen)) return;
    publish(Presence(frame.text('client'), isOnline: isOnline, lastSeen: lastSeen));
  }
}

final class _GroupWatch extends _Watch<Set<String>> {
  _GroupWatch(String group) : super({'kind': 'group', 'to': group});

  final _members = <String>{};

  void take(Frame frame) {
    if (frame.text('seq') == '1') _members.clear();
    _members
      ..addAll(frame.list('ids'))
      ..removeAll(frame.list<String>('left'));
    if (frame.integer('count') == 0) publish(Set.unmodifiable(_members));
  }
}

/// Who is online, and who is in a group. Each new session watches again.
final class Watches {
  Watches(this._session);

  final Session _session;
  final _ids = <String, _PresenceWatch>{};
  final _groups = <String, _GroupWatch>{};

  Stream<Presence> ofId(String id) => _stream(_ids, id, () => _PresenceWatch(id));

  Stream<Set<String>> ofGroup(String group) => _stream(_groups, group, () => _GroupWatch(group));

  Stream<T> _stream<T extends Object>(
    Map<String, _Watch<T>> watches,
    String name,
    _Watch<T> Function() create,
  ) => Stream.multi((listener) {
    if (_session.ended case final reason?) {
      listener
        ..addError(reason)
        ..close().ignore();
      return;
    }
    final watch = watches.putIfAbsent(name, create)..listeners.add(listener);
    if (watch.last case final last?) listener.add(last);
    if (watch.listeners.length == 1 && _session.isOnline) _establish(watches, name, watch);
    listener.onCancel = () {
      watch.listeners.remove(listener);
      if (watch.listeners.isNotEmpty || watches[name] != watch) return;
      watches.remove(name);
      if (!_session.isOnline) return;
      _session.calls
          .add(Call({'type': 'unwatch', ...watch.target}, onLoss: OnLoss.cancel))
          .ignore();
    };
  }, isBroadcast: true);

  void _establish(Map<String, _Watch<Object>> watches, String name, _Watch<Object> watch) =>
      unawaited(
        _session.establish(
          {'type': 'watch', ...watch.target},
          isWanted: () => watches[name] == watch,
          onRefused: (error) => watches.remove(name)?.end(error),
        ),
      );

  void restore() {
    _ids.forEach((id, watch) => _establish(_ids, id, watch));
    _groups.forEach((group, watch) => _establish(_groups, group, watch));
  }

  void onPresence(Frame frame) => _ids[frame.text('client')]?.take(frame);

  void onMembers(Frame frame) =>
      frame.integer('code') == 0
          ? _groups[frame.text('to')]?.take(frame)
          : _groups.remove(frame.text('to'))?.end(errorOf(frame));

  void end() {
    for (final watch in <_Watch<Object>>[..._ids.values, ..._groups.values]) {
      watch.end();
    }
    _ids.clear();
    _groups.clear();
  }
}
