import '../core/rest.dart';
import '../views/views.dart';
import 'errors.dart';
import 'recipient.dart';
import 'snapshots.dart';

/// The user's list of conversations. It stays current from its first use until the client ends.
final class Inbox {
  Inbox._(this._views);

  final Views _views;
  final _threads = <Recipient, Thread>{};

  /// The list as it is now.
  InboxSnapshot get snapshot => _views.list.value;

  /// The present [snapshot], and then each new one. It may have many listeners.
  Stream<InboxSnapshot> get snapshots => _views.list.stream;

  /// The messages that wait or were refused, by their conversation, even if that is not listed. To
  /// retry or cancel one, use the thread of its conversation.
  Map<Recipient, List<OutgoingMessage>> get unsent => _views.unsent.value;

  /// The present [unsent], and then each change. It may have many listeners.
  Stream<Map<Recipient, List<OutgoingMessage>>> get unsentSnapshots => _views.unsent.stream;

  /// Adds the next 50 conversations to the list, if it has more.
  void loadMore() {
    _views.session.rest.wake();
    _views.rows.loadMore();
  }

  /// The conversation with a user or a group. It need not exist yet.
  Thread thread(Recipient peer) =>
      _threads.putIfAbsent(peer.asPeer, () => Thread._(_views, peer.asPeer));
}

/// Makes the inbox of a client.
Inbox createInbox(Views views) => Inbox._(views);

/// One conversation with its outbox. It stays current while [snapshots] has a listener. The ten
/// threads that have last lost theirs keep up to 30 messages, and show them to the next one.
final class Thread {
  Thread._(this._views, this.peer) : _view = _views.thread(peer);

  final Views _views;
  final ThreadView _view;

  /// The other user, or the group.
  final Recipient peer;

  Rest get _rest => _views.session.rest;

  /// The conversation as it is now.
  ThreadSnapshot get snapshot => _view.live.value;

  /// The present [snapshot], and then each new one. It may have many listeners.
  Stream<ThreadSnapshot> get snapshots => _view.live.stream;

  /// Adds the 30 messages before the first one, if there are any.
  void loadMore() {
    _rest.wake();
    _view.timeline.loadMore();
  }

  /// Adds the 30 messages after the last one, while [ThreadSnapshot.hasNewer] is true.
  void loadNewer() {
    _rest.wake();
    _view.timeline.loadNewer();
  }

  /// Shows the 30 messages up to [seq] and the 30 after it, in place of the present ones.
  ///
  /// Call it before or after you listen. [ThreadSnapshot.isLoading] is true until they have come.
  /// The thread forgets the place when its last listener leaves.
  void openAt(BigInt seq) {
    if (seq.isNegative || (seq + BigInt.one).bitLength > 64) {
      throw ArgumentError.value('$seq', 'seq', 'is not the number of a message');
    }
    _rest.wake();
    _view.timeline.moveTo(seq);
  }

  /// Returns to the latest messages after [openAt].
  void openAtEnd() {
    _rest.wake();
    _view.timeline.moveToEnd();
  }

  /// Puts a message into the outbox, with the JSON text [data], and completes when it is saved there.
  ///
  /// The client stores the messages of a conversation in their order and once each, however long an
  /// outage lasts. Throws an [ImrouteException] if the storage fails, if the outbox has about
  /// 8 MiB, or if all have 64 MiB together.
  Future<void> enqueue(String text, {String? data}) =>
      _rest.during(_views.outbox.add(peer, text, data));

  /// Sends a message of the outbox again that has an error.
  void retry(OutgoingMessage message) {
    _rest.wake();
    _views.outbox.retry(message.key);
  }

  /// Removes a message from the outbox that has an error.
  void discard(OutgoingMessage message) => _views.outbox.discard(message.key);

  /// Removes a message from the outbox that waits or has an error, and makes no further attempt.
  ///
  /// Completes with true if the message is certain never to be stored. After false, an attempt may
  /// have reached a node, and the message then appears in the thread. Throws an [ImrouteException]
  /// if the storage fails.
  Future<bool> cancel(OutgoingMessage message) => _views.outbox.cancel(message.key);

  /// Marks the loaded messages as read, but none at the end that is still being written.
  ///
  /// Call it as often as you like. The client sends a mark only if it is new, and retries it
  /// through an outage. With a storage, the mark also survives a restart.
  void markRead() => _views.markRead(peer);
}
