package imroute.client;

import org.jspecify.annotations.Nullable;

/**
 * Says that no retry can fix a job. If a listener throws it, also as the cause of another
 * exception, the cluster sets the job aside for an operator, and the id goes on with its next one.
 * For any other message, it counts like any exception.
 */
public final class PermanentException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The job's sender and operators can read the text. */
  public PermanentException(String text) {
    this(text, null);
  }

  /** The job's sender and operators can read the text, but not the cause. */
  public PermanentException(String text, @Nullable Throwable cause) {
    super(text, cause);
  }
}
