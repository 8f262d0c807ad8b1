package imroute.client;

import org.jspecify.annotations.Nullable;

/** A call has failed, or a session has ended. Compare its {@link #getCode()}, never its text. */
public final class ImrouteException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final int number;
  private final long retryAfterMillis;
  private int fault;
  private boolean wasSent;

  ImrouteException(Code code, String text) {
    this(code, text, null);
  }

  ImrouteException(Code code, String text, @Nullable Throwable cause) {
    this(code.getNumber(), code.getReason(), text, 0, cause);
  }

  /** Takes the error of a result, a kick or a leave. */
  ImrouteException(Frame frame) {
    this(
        frame.getInt("code"),
        frame.code() == Code.UNRECOGNIZED
            ? "code " + frame.getInt("code")
            : frame.code().getReason(),
        frame.getString("text"),
        frame.getInt("retry_ms"),
        null);
  }

  private ImrouteException(
      int number, String reason, String text, long retryAfterMillis, @Nullable Throwable cause) {
    // The stack would only show the client's own thread.
    super(text.isEmpty() ? reason : reason + ": " + text, cause, true, false);
    this.number = number;
    this.retryAfterMillis = retryAfterMillis;
  }

  /** Makes an error, for a {@link TokenSource} or for the tests of an application. */
  public static ImrouteException of(Code code, String text) {
    return new ImrouteException(code, text);
  }

  /** Takes the answer to a request that has failed at its recipient. */
  static ImrouteException ofFault(Frame answer, boolean wasRepeated) {
    int fault = answer.getInt("fault");
    ImrouteException error =
        new ImrouteException(Faults.codeOf(fault, wasRepeated), Payload.of(answer).text());
    error.fault = fault;
    return error;
  }

  /** Returns the error of a call that was sent, and whose session has ended before its result. */
  static ImrouteException ofSentCall(ImrouteException end) {
    Code code = end.getCode() == Code.BYE ? Code.BYE : Code.UNKNOWN;
    ImrouteException error = new ImrouteException(code, "the session ended before the result", end);
    error.wasSent = true;
    return error;
  }

  /** Returns what went wrong. */
  public Code getCode() {
    return Code.of(number);
  }

  /** Returns the number of the code, also of one that this library does not know. */
  public int getNumber() {
    return number;
  }

  /** Returns whether another attempt makes sense. */
  public RetryClass getRetryClass() {
    return getCode().getRetryClass();
  }

  /** Returns how long the node asks to wait before another attempt, or 0. */
  public long getRetryAfterMillis() {
    return retryAfterMillis;
  }

  /**
   * Returns the number with which the recipient of a request has answered that it failed, or 0. 1
   * means that its handler threw. That and the application's own faults have the code {@link
   * Code#REFUSED}.
   */
  public int getFault() {
    return fault;
  }

  /** Returns whether the call may have taken effect although it failed. */
  public boolean isOutcomeUnknown() {
    return wasSent || getCode() == Code.TIMEOUT || getCode() == Code.UNKNOWN;
  }
}
