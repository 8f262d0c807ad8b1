package imroute.client;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Says that the next attempt at a job must wait for a time, up to 30 days. A listener throws it,
 * also as the cause of another exception, and the id stays open. The id's later jobs wait too, so
 * schedule a new message to let them pass. For any other message, it counts like any exception.
 */
public final class RetryAfterException extends RuntimeException {
  private static final long serialVersionUID = 1;
  private static final long MAX_MILLIS = TimeUnit.DAYS.toMillis(30);

  private final long millis;

  /** The job's sender and operators can read the text. */
  public RetryAfterException(long millis, String text) {
    this(millis, text, null);
  }

  /** The job's sender and operators can read the text, but not the cause. */
  public RetryAfterException(long millis, String text, @Nullable Throwable cause) {
    super(text, cause);
    this.millis = Math.min(Math.max(millis, 1), MAX_MILLIS);
  }

  /** Returns the pause before the next attempt. */
  public long getMillis() {
    return millis;
  }
}
