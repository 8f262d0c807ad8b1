import 'dart:async';

import '../core/frame.dart';
import '../core/live.dart';
import '../core/queries.dart';
import '../core/session.dart';
import '../core/sync.dart';
import '../views/outbox.dart';
import '../views/rows.dart';
import '../views/timeline.dart';
import 'errors.dart';
import 'recipient.dart';
import 'snapshots.dart';

/// The user's list of conversations. It stays current from its first use until the client ends.
final class Inbox {
  Inbox._(this._session, Future<Map<String, Frame>> saved) {
    _outbox = Outbox(_session, saved, (peer) => thread(peer)._onChanged());
    unawaited(_session.done.then((_) => _close()));
  }

  final Session _session;
  late final Outbox _outbox;
  late final Rows _rows = Rows(_session, _onChanged, () => _open.map((thread) => thread.peer));
  late final _live = Live(_rows.snapshot);
  final _threads = <Recipient, Thread>{};
  final _open = <Thread>{};
  bool _isStarted = false;

  /// The list as it is now.
  InboxSnapshot get snapshot => _live.value;

  /// The present [snapshot], and then each new one. It may have many listeners.
  Stream<InboxSnapshot> get snapshots => _live.stream;

  /// Adds the next 50 conversations to the list, if it has more.
  void loadMore() {
    _session.rest.wake();
    _rows.loadMore();
  }

  /// The conversation with a user or a group. It need not exist yet.
  Thread thread(Recipient peer) =>
      _threads.putIfAbsent(peer.asPeer, () => Thread._(this, peer.asPeer));

  void _onChanged() {
    _live.invalidate();
    for (final thread in _open) {
      if (thread.snapshot.conversation != _rows[thread.peer]) thread._live.invalidate();
    }
  }

  void _close() {
    _live.close();
    for (final thread in _threads.values) {
      thread._live.close();
    }
  }
}

/// Makes the inbox of a client, whose outbox continues with the entries of [saved].
Inbox createInbox(Session session, Future<Map<String, Frame>> saved) => Inbox._(session, saved);

/// What only the SDK needs of an inbox.
extension InboxInternals on Inbox {
  /// Whether messages of the outbox wait to be stored.
  bool get isSending => _outbox.isSending;

  /// Loads the list and follows the changes, unless it already does.
  void start() {
    if (_isStarted) return;
    _isStarted = true;
    _session.sync.attach(_Changes(this));
    _rows.reload();
  }
}

final class _Changes implements ChangeListener {
  _Changes(this._inbox);

  final Inbox _inbox;

  @override
  void onChange(Frame change) {
    _inbox._rows.onChange(change);
    final thread = _inbox._threads[peerOf(change, _inbox._session.user)];
    if (thread != null && thread._live.isObserved) thread._timeline.onChange(change);
  }

  @override
  void reload({required bool isVoid}) {
    for (final thread in _inbox._open) {
      if (isVoid) thread._timeline.clear();
      thread._timeline.reload();
    }
    if (isVoid) _inbox._rows.clear();
    _inbox._rows.reload();
  }
}

/// One conversation with its outbox. It has messages only while [snapshots] has a listener.
final class Thread {
  Thread._(this._inbox, this.peer) {
    if (_session.ended != null) _live.close();
  }

  final Inbox _inbox;
  late final Timeline _timeline = Timeline(_session, _onChanged, peer);
  late final Live<ThreadSnapshot> _live = Live(_snapshot, onObserved: _onObserved);
  BigInt? _marking; // the mark that is still to be stored

  /// The other user, or the group.
  final Recipient peer;

  Session get _session => _inbox._session;

  /// The conversation as it is now.
  ThreadSnapshot get snapshot => _live.value;

  /// The present [snapshot], and then each new one. It may have many listeners.
  Stream<ThreadSnapshot> get snapshots => _live.stream;

  /// Adds the 30 messages before the first one, if there are any.
  void loadMore() {
    _session.rest.wake();
    _timeline.loadMore();
  }

  /// Puts a message into the outbox, with the JSON text [data], and completes when it is saved there.
  ///
  /// The client stores the messages of a conversation in their order and once each, however long an
  /// outage lasts. Throws an [ImrouteException] if the outbox has 8 MiB, or if the storage fails.
  Future<void> enqueue(String text, {String? data}) =>
      _session.rest.during(_inbox._outbox.add(peer, text, data));

  /// Sends a message of the outbox again that has an error.
  void retry(OutgoingMessage message) {
    _session.rest.wake();
    _inbox._outbox.retry(message.key);
  }

  /// Removes a message from the outbox that has an error.
  void discard(OutgoingMessage message) => _inbox._outbox.discard(message.key);

  /// Marks the loaded messages as read, but none at the end that is still being written.
  ///
  /// Call it as often as you like. The client sends a mark only if it is news, and repeats it
  /// through an outage.
  void markRead() {
    final seq = _timeline.messages.reversed.where((message) => !message.isOpen).firstOrNull?.seq;
    final conversation = _inbox._rows[peer];
    if (seq == null || conversation == null || seq <= (_marking ?? conversation.read)) return;
    final isMarking = _marking != null;
    _marking = seq;
    if (!isMarking) _session.inBackground(_mark().whenComplete(() => _marking = null));
  }

  Future<void> _mark() async {
    for (var failures = 0; await _session.whenReady();) {
      final seq = _marking!;
      try {
        await _session.changeOwn('mark', peer, seq);
        if (seq == _marking) return;
      } on ImrouteException catch (error) {
        if (error.isPermanent) rethrow;
        await _session.pauseAfter(error, ++failures);
      }
    }
  }

  void _onObserved(bool isObserved) {
    if (isObserved) {
      _inbox._open.add(this);
      _timeline.reload();
      _inbox._rows.require(peer);
    } else {
      _inbox._open.remove(this);
      _timeline.clear();
      _onChanged();
    }
  }

  void _onChanged() {
    _inbox._outbox.settle(peer, _timeline.messages, areCurrent: _timeline.isIdle);
    _live.invalidate();
  }

  ThreadSnapshot _snapshot() => ThreadSnapshot(
    messages: List.unmodifiable(_timeline.messages),
    outbox: _inbox._outbox.of(peer),
    conversation: _inbox._rows[peer],
    isLoading: _timeline.isLoading,
    hasMore: _timeline.hasMore,
    error: _session.ended ?? _timeline.error,
  );
}
