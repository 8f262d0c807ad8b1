package imroute.client;

/** Whether another attempt makes sense after a {@link Code}. */
public enum RetryClass {
  /** Success, or an error that a retry would get again. */
  FINAL,
  /** Try again, after {@link ImrouteException#getRetryAfterMillis()}. */
  RETRY_HERE,
  /** The connection has ended, and the client logs in at another node. */
  RETRY_ELSEWHERE
}
