package imroute.client;

/** How much the result {@link Code#DELIVERED} of a live message proves. */
public enum Ack {
  /** Nothing: the call succeeds once the message is queued. A refusal goes to {@code onError}. */
  NONE,
  /** The recipient's node has written the message to the recipient's connection. */
  OWNER,
  /** The recipient's application has handled the message. */
  CLIENT
}
