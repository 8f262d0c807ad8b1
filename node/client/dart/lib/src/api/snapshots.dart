import 'conversation.dart';
import 'errors.dart';
import 'message.dart';

/// The list of conversations at one moment. It never changes.
final class InboxSnapshot {
  /// A snapshot with these values.
  const InboxSnapshot({
    this.conversations = const [],
    this.unread = 0,
    this.isLoading = false,
    this.isStale = false,
    this.hasMore = false,
    this.error,
  });

  /// The conversations that were loaded, the one with the latest message first.
  final List<Conversation> conversations;

  /// The unread messages of all conversations that are not muted, also of those not loaded.
  final int unread;

  /// Whether the first page has yet to come from a node. An earlier copy may show meanwhile.
  final bool isLoading;

  /// Whether this may be out of date, because the client is offline or has yet to read it again.
  final bool isStale;

  /// Whether older conversations can be loaded.
  final bool hasMore;

  /// Why the last query has failed. Unless the error is permanent, the client tries again.
  final ImrouteException? error;
}

/// One conversation at one moment. It never changes.
final class ThreadSnapshot {
  /// A snapshot with these values.
  const ThreadSnapshot({
    this.messages = const [],
    this.outbox = const [],
    this.conversation,
    this.isLoading = false,
    this.isStale = false,
    this.hasMore = false,
    this.hasNewer = false,
    this.error,
  });

  /// The messages that were loaded, oldest first and without gaps.
  final List<Message> messages;

  /// The user's messages that [messages] does not have yet, oldest first.
  final List<OutgoingMessage> outbox;

  /// The unread count and the read marks, once the conversation exists.
  final Conversation? conversation;

  /// Whether the first page has yet to come from a node. An earlier copy may show meanwhile.
  final bool isLoading;

  /// Whether this may be out of date, because the client is offline or has yet to read it again.
  final bool isStale;

  /// Whether earlier messages may exist.
  final bool hasMore;

  /// Whether later messages may exist, after `openAt`. New ones are not added while this is true.
  final bool hasNewer;

  /// Why the last query has failed. Unless the error is permanent, the client tries again.
  final ImrouteException? error;
}

/// A message in the outbox.
final class OutgoingMessage {
  /// A message with these values.
  const OutgoingMessage(this.key, this.text, {this.data, this.error, this.waiting});

  /// Identifies the message, also after a restart.
  final String key;

  /// The payload.
  final String text;

  /// The JSON text that goes with the message.
  final String? data;

  /// Why the message was refused permanently. It is null while the client tries to store it.
  final ImrouteException? error;

  /// Why the message waits: [Code.offline] without a connection, or else why the last attempt in
  /// its conversation has failed, such as [Code.rateLimited]. The client tries again by itself.
  final ImrouteException? waiting;
}
