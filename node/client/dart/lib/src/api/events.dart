import 'errors.dart';
import 'message.dart';
import 'recipient.dart';

/// Something that a client has received. Stored messages and their changes come in the order in
/// which they were stored.
sealed class ClientEvent {
  const ClientEvent();
}

/// A live or a stored message has arrived.
final class MessageReceived extends ClientEvent {
  /// The event of [message].
  const MessageReceived(this.message);

  /// The message.
  final Message message;
}

/// A change that concerns the stored message [seq], or all messages up to it.
sealed class MessageChange extends ClientEvent {
  const MessageChange(this.peer, this.seq, this.from);

  /// The conversation.
  final Recipient peer;

  /// The number of the message.
  final BigInt seq;

  /// The client that has made the change, if a client has.
  final String from;
}

/// Another device of this user, or the other user, has read the messages up to [seq].
final class MessagesRead extends MessageChange {
  /// The event of a read mark.
  const MessagesRead(super.peer, super.seq, super.from);
}

/// The payload of a message was deleted.
final class MessageRecalled extends MessageChange {
  /// The event of a recall.
  const MessageRecalled(super.peer, super.seq, super.from);
}

/// All messages up to [seq] were deleted, by a retention rule or with a user or a room.
final class MessagesDeleted extends MessageChange {
  /// The event of a deletion.
  const MessagesDeleted(super.peer, super.seq, super.from);
}

/// What a [MessageRevised] does.
enum RevisionKind {
  /// Replaces the text.
  edit,

  /// Sets a reaction.
  react,

  /// Takes a reaction back.
  unreact,

  /// Adds a piece to a streamed message.
  append,

  /// Ends a streamed message, and has its whole text.
  end,

  /// Opens a streamed message again, and replaces its text.
  restart,

  /// Replaces the data of the message with the text.
  data,
}

/// A stored message was edited, continued or reacted to.
final class MessageRevised extends MessageChange {
  /// The event of a revision.
  const MessageRevised(
    super.peer,
    super.seq,
    super.from,
    this.kind, {
    required this.text,
    required this.key,
    required this.count,
  });

  /// What the revision does.
  final RevisionKind kind;

  /// The new text, or the piece. A piece may split a character, which only a thread joins again.
  final String text;

  /// The key of a reaction.
  final String key;

  /// How many users have set that reaction now.
  final int count;
}

/// The unread count, preferences, room or membership of a conversation may have changed.
final class ConversationChanged extends ClientEvent {
  /// The event of the conversation with [peer].
  const ConversationChanged(this.peer);

  /// The conversation.
  final Recipient peer;
}

/// The cluster has ended this session's part in a group or a service. The client stays out.
final class MembershipEnded extends ClientEvent {
  /// The event of [of].
  const MembershipEnded(this.of, this.reason);

  /// The group or the service.
  final Recipient of;

  /// Why it has ended.
  final ImrouteException reason;
}

/// The store was wiped or restored. Forget all saved messages: the latest ones follow.
final class PositionReset extends ClientEvent {
  /// The one such event.
  const PositionReset();
}

/// An error that belongs to no call. The client goes on.
final class BackgroundError extends ClientEvent {
  /// The event of [error].
  const BackgroundError(this.error);

  /// What has failed.
  final ImrouteException error;
}
