import '../core/frame.dart';
import 'message.dart';
import 'recipient.dart';

/// The state of a stored conversation for this client's user. It never changes.
final class Conversation {
  Conversation._(Frame head, this.peer, this.lastMessage)
    : seq = head.big('seq'),
      read = head.big('read'),
      seen = head.big('seen'),
      unread = head.integer('count'),
      _at = head.big('at'),
      _preferences = head,
      _room = head;

  Conversation._changed(
    Conversation old, {
    Message? message,
    BigInt? read,
    BigInt? seen,
    int? unread,
    Frame? preferences,
    Frame? room,
  }) : peer = old.peer,
       lastMessage = message ?? old.lastMessage,
       seq = message != null && message.seq > old.seq ? message.seq : old.seq,
       _at = message != null && message.seq > old.seq ? message.at : old._at,
       read = read ?? old.read,
       seen = seen ?? old.seen,
       unread = unread ?? old.unread,
       _preferences = preferences ?? old._preferences,
       _room = room ?? old._room;

  final BigInt _at;
  final Frame _preferences;
  final Frame _room;

  /// The other user, or the group.
  final Recipient peer;

  /// The last message, unless the user may read none.
  final Message? lastMessage;

  /// The number of the last message.
  final BigInt seq;

  /// The user has read the messages up to this number.
  final BigInt read;

  /// The other user of a direct conversation has read the messages up to this number.
  final BigInt seen;

  /// How many messages from others are unread. 1000 also stands for more.
  final int unread;

  /// Whether it causes no push notifications, and is left out of the unread total.
  bool get isMuted => _preferences.flag('muted');

  /// The text that the user's devices keep with it, such as a note that it is pinned.
  String? get ownData => _preferences.optional('own_data');

  /// The JSON text of a room, such as its title.
  String? get roomData => _room.optional('data');
}

/// Some conversations, the one with the latest message first.
final class ConversationPage {
  ConversationPage._(this.conversations, this.next);

  /// The conversations of this page.
  final List<Conversation> conversations;

  /// The `before` of the next page, or null after the last one.
  final BigInt? next;
}

/// A persistent member of a group.
final class Member {
  /// The member [user].
  const Member(this.user, this.read);

  /// The name of the user.
  final String user;

  /// The member has read the messages up to this number.
  final BigInt read;
}

/// The page that [user] has received as [parts] and [result] of a `list`.
ConversationPage pageOf(List<Frame> parts, Frame result, String user) {
  final conversations = <Conversation>[];
  for (final (i, head) in parts.indexed.where((part) => part.$2.type == 'head')) {
    final next = parts.elementAtOrNull(i + 1);
    final last = next != null && next.type == 'entry' ? messageOf(next, user) : null;
    conversations.add(Conversation._(head, peerOf(head, user), last));
  }
  final before = result.big('before');
  return ConversationPage._(List.unmodifiable(conversations), before > BigInt.zero ? before : null);
}

/// What only the SDK needs of a conversation.
extension ConversationInternals on Conversation {
  /// The number that orders the list.
  BigInt get at => _at;

  /// Its `head` in a `list`.
  Fields toFields() => {
    'type': 'head',
    ...peer.peerFields,
    'seq': seq,
    'at': at,
    'read': read,
    'seen': seen,
    'count': unread,
    'muted': isMuted,
    'own_data': ownData,
    'data': roomData,
  };

  /// Returns a copy with these changes. A later [message] becomes the last one.
  Conversation change({Message? message, BigInt? read, BigInt? seen, int? unread}) =>
      Conversation._changed(this, message: message, read: read, seen: seen, unread: unread);

  /// Returns the conversation after a `prefer` or a `room`, unless it has a newer state.
  Conversation applyState(Frame change) {
    final isRoom = change.type == 'room';
    final held = isRoom ? _room : _preferences;
    final heldAt = held.big(held.type != 'head' ? 'at' : (isRoom ? 'room_at' : 'own_at'));
    if (change.big('at') <= heldAt) return this;
    return isRoom
        ? Conversation._changed(this, room: change)
        : Conversation._changed(this, preferences: change);
  }
}
