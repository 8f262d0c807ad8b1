import '../core/frame.dart';

/// Whether another attempt can succeed.
enum RetryClass {
  /// The error is final: a retry would get it again.
  permanent,

  /// Try again, after [ImrouteException.retryAfter].
  retryHere,

  /// Another node may succeed. The client moves there by itself.
  retryElsewhere,
}

/// Why a call failed or a connection ended. Later nodes may send codes that have no constant here.
final class Code {
  /// The code with this number.
  const Code(this.number);

  /// The recipient is not logged in.
  static const offline = Code(2);

  /// No node could carry out the call in time.
  static const unavailable = Code(3);

  /// No answer came in time, so the call may have taken effect.
  static const timeout = Code(4);

  /// The call may have taken effect.
  static const unknown = Code(5);

  /// A queue is full.
  static const overloaded = Code(6);

  /// The payload is over the limit.
  static const tooLarge = Code(7);

  /// An argument is wrong.
  static const badRequest = Code(8);

  /// A later message of this client has already arrived.
  static const outOfOrder = Code(9);

  /// The token or the back end does not allow the call.
  static const forbidden = Code(10);

  /// The client or its tenant is over its rate.
  static const rateLimited = Code(13);

  /// The message was recalled or deleted, or was never stored.
  static const gone = Code(15);

  /// Another author has the streamed message.
  static const notAuthor = Code(17);

  /// A reader or a back end has stopped the streamed message.
  static const stopped = Code(18);

  /// The text has changed since the version that the edit names.
  static const versionMismatch = Code(25);

  /// The client was closed.
  static const bye = Code(100);

  /// Another program has logged in with this id.
  static const replaced = Code(101);

  /// A later login of this client has taken over.
  static const superseded = Code(102);

  /// An operator or a back end has closed the session.
  static const kicked = Code(103);

  /// The login token is not valid.
  static const badToken = Code(107);

  /// The login token has expired.
  static const tokenExpired = Code(108);

  /// Another program has the id, and this client leaves it there.
  static const alreadyOnline = Code(112);

  /// The connection or the login took too long.
  static const loginTimeout = Code(113);

  /// The connection broke, or could not be made.
  static const connectionLost = Code(116);

  /// The message of the exception has the reason.
  static const refused = Code(205);

  /// A node, the storage or the source of tokens has failed.
  static const internal = Code(206);

  /// The number in the protocol.
  final int number;

  /// The name in the protocol, such as `too_large`.
  String get name => _names[number] ?? 'code_$number';

  /// Whether another attempt can succeed.
  RetryClass get retryClass => switch (number) {
    3 || 4 || 5 || 6 || 13 || 16 || 104 || 108 || 109 || 206 => RetryClass.retryHere,
    105 || 106 || 111 || 113 || 115 || 116 || 117 => RetryClass.retryElsewhere,
    _ => _names.containsKey(number) ? RetryClass.permanent : RetryClass.retryElsewhere,
  };

  @override
  bool operator ==(Object other) => other is Code && other.number == number;

  @override
  int get hashCode => number;

  @override
  String toString() => name;
}

const _names = {
  2: 'offline',
  3: 'unavailable',
  4: 'timeout',
  5: 'unknown',
  6: 'overloaded',
  7: 'too_large',
  8: 'bad_request',
  9: 'out_of_order',
  10: 'forbidden',
  13: 'rate_limited',
  15: 'gone',
  16: 'full',
  17: 'not_author',
  18: 'stopped',
  21: 'left',
  22: 'group_closed',
  25: 'version_mismatch',
  100: 'bye',
  101: 'replaced',
  102: 'superseded',
  103: 'kicked',
  104: 'idle_timeout',
  105: 'draining',
  106: 'lease_lost',
  107: 'bad_token',
  108: 'token_expired',
  109: 'slow_reader',
  110: 'protocol_error',
  111: 'busy',
  112: 'already_online',
  113: 'login_timeout',
  114: 'bad_version',
  115: 'shutting_down',
  116: 'connection_lost',
  117: 'no_quorum',
  205: 'refused',
  206: 'internal',
};

/// A call has failed, or a connection has ended.
final class ImrouteException implements Exception {
  /// An exception with [code].
  const ImrouteException(this.code, this.message, {this.retryAfter = Duration.zero, this.fault});

  /// The cause. Compare this, never [message].
  final Code code;

  /// An explanation for people. It may be empty.
  final String message;

  /// How long to wait before another attempt.
  final Duration retryAfter;

  /// The number with which the recipient of a request has reported a failure, if it has.
  final int? fault;

  /// Whether the call may have taken effect.
  bool get isOutcomeUnknown => code == Code.timeout || code == Code.unknown;

  /// Whether the error is final, so that a retry would get it again.
  bool get isPermanent => code.retryClass == RetryClass.permanent;

  @override
  String toString() => message.isEmpty ? code.name : '${code.name}: $message';
}

/// The error that a `result`, `kick` or `leave` reports.
ImrouteException errorOf(Frame frame) => ImrouteException(
  Code(frame.integer('code')),
  frame.text('text'),
  retryAfter: Duration(milliseconds: frame.integer('retry_ms')),
);

/// The error of a retry that was refused, although an earlier attempt may have succeeded.
ImrouteException refusedRepeat(ImrouteException refusal) =>
    ImrouteException(Code.unknown, 'a retry was refused: $refusal');
