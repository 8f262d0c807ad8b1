package imroute.client;

/** How much the result {@link Code#DELIVERED} of a live message proves. */
public enum Ack {
  /** Nothing: the call succeeds once the message is queued. A refusal goes to {@code onError}. */
  NONE,
  /**
   * The recipient's SDK has read the message. A broadcast, or a message to a client that sends no
   * receipts, was written to the recipient's connection.
   */
  OWNER,
  /** The recipient's application has handled the message. */
  CLIENT
}
