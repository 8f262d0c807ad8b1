import 'dart:async';

import '../api/recipient.dart';
import '../api/snapshots.dart';
import '../core/frame.dart';
import '../core/live.dart';
import '../core/session.dart';
import '../core/sync.dart';
import 'marks.dart';
import 'outbox.dart';
import 'rows.dart';
import 'saved_views.dart';
import 'timeline.dart';

typedef ThreadView = ({Timeline timeline, Live<ThreadSnapshot> live});

/// The list, the threads and the outbox of one client, and the order in which they are read.
///
/// No view is corrected from the backlog. Each login reads the list and the open threads again, and
/// then the closed threads that keep messages. Those go one at a time and only while no other view
/// reads, so a thread that the user opens waits for one page at most.
final class Views implements ViewListener {
  Views(this.session, {required bool saveViews, required this.newestFirst}) {
    _saved = SavedViews(session, _fieldsOf, isEnabled: saveViews);
    session.sync.views = this;
    unawaited(session.done.then((_) => _close()));
    if (saveViews) start();
  }

  static const _maxRecent = 10;
  static const _showCopyAfter = Duration(seconds: 1);

  final Session session;
  final bool newestFirst;
  late final SavedViews _saved;
  late final Outbox outbox = Outbox(session, _onOutboxChanged);
  late final Rows rows = Rows(session, _onRowsChanged, () => _open);
  late final list = Live(rows.snapshot);
  late final unsent = Live(() => outbox.unsent);
  late final _marks = Marks(session);
  final _threads = <Recipient, ThreadView>{};
  final _open = <Recipient>{};
  final _outdated = <Recipient>{}; // closed threads that wait for their turn
  final _hiding = <Recipient, Timer>{}; // see _hideCopy

  /// The threads that have messages, with a number that rises at each opening and closing.
  final _recent = <Recipient, int>{};

  @override
  bool isStarted = false;

  List<Recipient> get _latestFirst => [..._recent.keys]..sort((a, b) => _recent[b]! - _recent[a]!);

  /// Loads the list and follows the changes, unless it already does.
  void start() {
    if (isStarted) return;
    final wasWanted = session.sync.isWanted;
    isStarted = true;
    if (!wasWanted && session.isOnline) session.sync.start();
    rows.reload();
  }

  ThreadView thread(Recipient peer) => _threads.putIfAbsent(peer, () {
    final live = Live(() => _snapshotOf(peer), onObserved: (isOpen) => _setOpen(peer, isOpen));
    if (session.ended != null) live.close();
    final timeline = Timeline(
      session,
      () => _onThreadChanged(peer),
      peer,
      newestFirst: newestFirst,
    );
    return (timeline: timeline, live: live);
  });

  Timeline _timeline(Recipient peer) => thread(peer).timeline;

  void markRead(Recipient peer) {
    final seq = _timeline(peer).messages.reversed.where((m) => !m.isOpen).firstOrNull?.seq;
    if (seq == null || !_open.contains(peer) || _isHidden(peer) || rows.lacks(peer)) return;
    if (seq > (rows[peer]?.read ?? BigInt.zero)) _marks.add(peer, seq);
  }

  ThreadSnapshot _snapshotOf(Recipient peer) {
    final timeline = _timeline(peer);
    final isClosed = !_open.contains(peer);
    return ThreadSnapshot(
      messages: List.unmodifiable(_isHidden(peer) ? const [] : timeline.messages),
      outbox: outbox.of(peer),
      conversation: rows[peer],
      isLoading: isClosed ? session.ended == null : timeline.isLoading,
      isStale: isClosed || timeline.isStale,
      hasMore: !_isHidden(peer) && timeline.hasMore,
      hasNewer: !_isHidden(peer) && timeline.hasNewer,
      error: session.ended ?? (isClosed ? null : timeline.error),
    );
  }

  bool _isHidden(Recipient peer) =>
      !_saved.isEnabled && (!_open.contains(peer) || _hiding.containsKey(peer));

  /// Programs may take a thread's first messages for current ones, so a quick read goes first.
  void _hideCopy(Recipient peer) {
    _hiding[peer] = Timer(_showCopyAfter, () {
      _hiding.remove(peer);
      _onThreadChanged(peer);
    });
  }

  void _setOpen(Recipient peer, bool isOpen) {
    final timeline = _timeline(peer);
    _recent[peer] = (_recent[_latestFirst.firstOrNull] ?? 0) + 1;
    if (isOpen) {
      _open.add(peer);
      _outdated.remove(peer);
      timeline.open();
      if (!_saved.isEnabled && session.isOnline && timeline.messages.isNotEmpty) _hideCopy(peer);
      thread(peer).live.invalidate();
      rows.require(peer);
    } else {
      _open.remove(peer);
      if (timeline.isStale || timeline.hasNewer) _outdated.add(peer);
      timeline.close();
      if (timeline.messages.isEmpty) _recent.remove(peer);
      _onThreadChanged(peer);
    }
    _evict();
  }

  void _evict() {
    _recent.keys.forEach(_saved.onChanged); // other threads may now be the latest
    for (final peer in _latestFirst.where((peer) => !_open.contains(peer)).skip(_maxRecent)) {
      _recent.remove(peer);
      _timeline(peer).clear();
      thread(peer).live.invalidate();
    }
  }

  void _onRowsChanged() {
    list.invalidate();
    for (final peer in _open) {
      if (thread(peer).live.value.conversation != rows[peer]) thread(peer).live.invalidate();
    }
    _saved.onChanged(null);
    _readClosed();
  }

  void _onOutboxChanged(Recipient peer) {
    unsent.invalidate();
    _onThreadChanged(peer);
  }

  void _onThreadChanged(Recipient peer) {
    final (:timeline, :live) = thread(peer);
    if (timeline.isLoaded || !_open.contains(peer)) _hiding.remove(peer)?.cancel();
    if (!_hiding.containsKey(peer)) {
      final areCurrent = timeline.isIdle || !_open.contains(peer);
      if (outbox.settle(peer, timeline.messages, areCurrent: areCurrent)) unsent.invalidate();
    }
    live.invalidate();
    _saved.onChanged(peer);
    _readClosed();
  }

  void _readClosed() {
    _outdated.removeWhere((peer) => _timeline(peer).messages.isEmpty);
    if (_outdated.isEmpty || !session.isReady || !rows.isIdle) return;
    if (!_recent.keys.every((peer) => _timeline(peer).isIdle)) return;
    final next = _outdated.first;
    _outdated.remove(next);
    _timeline(next).reload();
  }

  Fields? _fieldsOf(Recipient? peer) {
    if (peer == null) return rows.toFields();
    final filled = {
      ..._latestFirst.where(_open.contains),
      ..._latestFirst,
    }.where((peer) => _timeline(peer).messages.isNotEmpty);
    if (!filled.take(_maxRecent).contains(peer)) return null;
    return {'order': _recent[peer], ..._timeline(peer).toFields()};
  }

  void _close() {
    list.close();
    unsent.close();
    for (final timer in _hiding.values) {
      timer.cancel();
    }
    _hiding.clear();
    for (final thread in _threads.values) {
      thread.live.close();
    }
  }

  @override
  void restore(Map<String, Frame> entries) {
    _saved.restore(entries, (peer, entry) {
      if (peer == null) return rows.restore(entry);
      _timeline(peer).restore(entry);
      _recent[peer] = entry.integer('order');
    });
    for (final peer in _open) {
      _recent[peer] = _recent[_latestFirst.first]! + 1;
    }
    _evict();
    _marks.restore(entries);
    outbox.restore(entries);
    onStateChanged();
  }

  @override
  void onLogin({required bool isOtherOwner}) {
    if (isOtherOwner) _startOver();
    outbox.onLogin();
    _marks.send();
  }

  @override
  void onStateChanged() {
    list.invalidate();
    unsent.invalidate();
    for (final thread in _threads.values) {
      thread.live.invalidate();
    }
  }

  @override
  void save() => _saved.flush();

  @override
  void onChange(Frame change) {
    if (!isStarted) return;
    rows.onChange(change);
    final peer = peerOf(change, session.user);
    if (_recent.containsKey(peer)) _timeline(peer).onChange(change);
  }

  @override
  void readEarly() {
    if (!isStarted) return;
    for (final view in [rows, ..._open.map(_timeline)]) {
      unawaited(view.preview());
    }
  }

  @override
  void reload() {
    if (!isStarted) return;
    rows.reload();
    for (final peer in _latestFirst) {
      _open.contains(peer) ? _timeline(peer).reload() : _outdated.add(peer);
    }
  }

  @override
  void onReset() {
    _marks.clear();
    _startOver();
  }

  @override
  void onShutOut() {
    if (!_saved.isEnabled) return;
    session.inBackground(session.saved.eraseViews());
    _clear();
  }

  void _startOver() {
    _clear();
    reload();
    onStateChanged();
  }

  void _clear() {
    rows.clear();
    for (final peer in _recent.keys) {
      _timeline(peer).clear();
      _saved.onChanged(peer);
    }
  }
}
