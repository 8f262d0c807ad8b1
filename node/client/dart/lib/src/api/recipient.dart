import '../core/frame.dart';

/// What the name of a [Recipient] stands for.
enum RecipientKind {
  /// One client id.
  client,

  /// All devices of a user.
  user,

  /// The members of a group.
  group,

  /// One instance of a service.
  service,

  /// The clients whose ids begin with the name.
  prefix,

  /// Every client of the tenant.
  all,

  /// Every client of the tenant but the sender.
  others,
}

/// Who gets a message. A user or a group also names a stored conversation.
final class Recipient {
  /// A recipient of any kind.
  const Recipient(this.kind, [this.name = '']);

  /// One client, such as `bob/phone`.
  const Recipient.client(this.name) : kind = RecipientKind.client;

  /// All devices of a user, or the conversation with that user.
  const Recipient.user(this.name) : kind = RecipientKind.user;

  /// A group, or its conversation.
  const Recipient.group(this.name) : kind = RecipientKind.group;

  /// A service, which takes requests.
  const Recipient.service(this.name) : kind = RecipientKind.service;

  /// What [name] stands for.
  final RecipientKind kind;

  /// The id, user, group, service or prefix.
  final String name;

  @override
  bool operator ==(Object other) => other is Recipient && other.kind == kind && other.name == name;

  @override
  int get hashCode => Object.hash(kind, name);

  @override
  String toString() => '${kind.name}:$name';
}

/// How a recipient appears in frames.
extension RecipientFields on Recipient {
  /// The fields of a live message.
  Fields get fields => {if (kind != RecipientKind.client) 'kind': kind.name, 'to': name};

  /// The fields of a frame about a conversation, and of a request. A user has no kind there.
  Fields get peerFields => kind == RecipientKind.user ? {'to': name} : fields;

  /// The one form in which the SDK names this conversation.
  Recipient get asPeer => kind == RecipientKind.client ? Recipient.user(name) : this;
}

/// The user that a client id belongs to.
String userOf(String client) {
  final slash = client.indexOf('/');
  return slash < 0 ? client : client.substring(0, slash);
}

/// The conversation of a frame that [user] has received.
Recipient peerOf(Frame frame, String user) {
  if (frame.text('kind') == 'group') return Recipient.group(frame.text('to'));
  final sender = userOf(frame.text('from'));
  final namesRecipient = frame.type == 'deliver' || frame.type == 'entry';
  return Recipient.user(namesRecipient && sender != user ? sender : userOf(frame.text('to')));
}
