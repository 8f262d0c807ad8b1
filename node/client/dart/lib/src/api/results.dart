import 'errors.dart';

/// What has become of a message.
sealed class SendResult {
  const SendResult();
}

/// A live message has reached the recipient's connection, or the recipient has acknowledged it.
final class Delivered extends SendResult {
  /// A result with these counts.
  const Delivered({this.count = 0, this.missed = 0});

  /// How many clients got the message.
  final int count;

  /// How many clients did not get a broadcast.
  final int missed;
}

/// A live message that asked for no acknowledgement was written to this client's connection.
final class Written extends SendResult {
  /// The one such result.
  const Written();
}

/// The message is on the disks of a majority of the nodes.
final class Stored extends SendResult {
  /// A result with the number [seq].
  const Stored(this.seq);

  /// The number of the message in its conversation.
  final BigInt seq;
}

/// The message was neither delivered nor stored.
final class NotSent extends SendResult {
  /// A result with [error].
  const NotSent(this.error);

  /// The cause, and whether another attempt can succeed.
  final ImrouteException error;
}

/// The message may have arrived. Retry it only with a key, or if a duplicate does no harm.
final class Uncertain extends SendResult {
  /// A result with [error].
  const Uncertain(this.error);

  /// Why the outcome is unknown.
  final ImrouteException error;
}

/// The state of a client's connection.
sealed class ClientState {
  const ClientState();
}

/// The client has no session, and keeps trying to log in. Calls wait.
final class Connecting extends ClientState {
  /// The state after [error].
  const Connecting([this.error]);

  /// Why the last connection or login has failed, if one has.
  final ImrouteException? error;
}

/// The client has a session.
final class Connected extends ClientState {
  /// The state of a session at [node].
  const Connected(this.node);

  /// The name of the node.
  final String node;
}

/// The app is in the background, and the client uses no network until it is needed.
final class Resting extends ClientState {
  /// The one such state.
  const Resting();
}

/// The client has stopped permanently.
final class Ended extends ClientState {
  /// The state after [reason].
  const Ended(this.reason);

  /// Its code is [Code.bye] if the app has closed the client.
  final ImrouteException reason;
}

/// Whether a client or a user is online.
final class Presence {
  /// The state of [id].
  const Presence(this.id, {required this.isOnline, this.lastSeen});

  /// The id or user that is watched.
  final String id;

  /// For a user: whether any device is online.
  final bool isOnline;

  /// When a user was last online, if the cluster records that.
  final DateTime? lastSeen;
}
