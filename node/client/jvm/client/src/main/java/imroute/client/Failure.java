package imroute.client;

import org.jspecify.annotations.Nullable;

/** Why a listener has not handled a message, and what that means for a job. */
final class Failure {
  /** Of a listener that was abandoned before it had an outcome. */
  static final Failure UNKNOWN = refusal("");

  /** A chain of causes may be a cycle. */
  private static final int MAX_CAUSES = 16;

  enum Kind {
    ORDINARY,
    PERMANENT,
    RETRY_AFTER,
    INTERRUPTED
  }

  final Kind kind;
  final String text;

  /** The pause before the next attempt, or 0 if the node decides. */
  final long retryMillis;

  private Failure(Kind kind, String text, long retryMillis) {
    this.kind = kind;
    this.text = text;
    this.retryMillis = retryMillis;
  }

  static Failure refusal(String text) {
    return new Failure(Kind.ORDINARY, text, 0);
  }

  static Failure of(Throwable thrown) {
    @Nullable Throwable cause = thrown;
    for (int depth = 0; cause != null && depth < MAX_CAUSES; depth++) {
      if (cause instanceof PermanentException) {
        return new Failure(Kind.PERMANENT, String.valueOf(cause.getMessage()), 0);
      }
      if (cause instanceof RetryAfterException) {
        long millis = ((RetryAfterException) cause).getMillis();
        return new Failure(Kind.RETRY_AFTER, String.valueOf(cause.getMessage()), millis);
      }
      if (cause instanceof InterruptedException) {
        return new Failure(Kind.INTERRUPTED, thrown.toString(), 0);
      }
      cause = cause.getCause();
    }
    return refusal(thrown.toString());
  }

  /** Returns whether the listener has thrown on purpose, so that its state is not in doubt. */
  boolean isDecision() {
    return kind == Kind.PERMANENT || kind == Kind.RETRY_AFTER;
  }
}
