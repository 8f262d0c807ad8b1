import 'dart:async';

/// Returns a login token. The client calls it before each login, and before a token expires.
///
/// After an exception or an empty answer, the client asks again. To report a logout, throw an
/// `ImrouteException` with `Code.forbidden`, which ends the client at its next login.
typedef TokenSource = FutureOr<String> Function();

/// Asks for the stored messages and changes that a client has missed, as events.
final class CatchUp {
  /// Without a position, the latest messages of every conversation come, unless [fromNow] is set.
  const CatchUp({this.since, this.fromNow = false, this.limit});

  /// The `at` of the last message that the app has handled. It replaces the saved position.
  final BigInt? since;

  /// Whether a client without a position skips the past.
  final bool fromNow;

  /// How many missed messages of each conversation come, from 1 to 1000. By default all of them
  /// come, or the latest 100 if the client has no position.
  final int? limit;
}
