import 'dart:async';

/// Returns a login token. The client calls it before each login, and before a token expires.
typedef TokenSource = FutureOr<String> Function();

/// Asks for the stored messages and changes that a client has missed, as events.
final class CatchUp {
  /// Without a position, the latest messages of every conversation come, unless [fromNow] is set.
  const CatchUp({this.since, this.fromNow = false, this.limit = 100});

  /// The `at` of the last message that the app has handled. It replaces the saved position.
  final BigInt? since;

  /// Whether a client without a position skips the past.
  final bool fromNow;

  /// How many missed messages of each conversation come, from 1 to 1000.
  final int limit;
}
