package imroute.client;

/**
 * Receives what happens to an id. The calls come one at a time, in the order of the events. They
 * may block or throw: an exception goes to {@code onError}, and the connection stays.
 */
public interface Listener {
  /**
   * Takes a message. A live one is acknowledged when this returns, and not if it throws. A stored
   * one moves the position in both cases. If it throws for a request, the caller gets the fault 1.
   * An id of a fenced holder ends if it throws, except with a {@link PermanentException} or a
   * {@link RetryAfterException} for a job.
   */
  void onMessage(Message message) throws Exception;

  /** Takes a change to a stored conversation, such as a read mark or a recall. It needs sync. */
  default void onChange(Change change) {}

  /** Takes a change to a stored message, such as an edit. It needs {@code revisions()}. */
  default void onRevision(Revision revision) {}

  /**
   * The store was wiped or restored. Forget all stored messages that the application has kept: the
   * latest ones of every conversation follow.
   */
  default void onReset() {}

  /**
   * The id is back after a lost connection, a rest or a move, or its node had to drop a message.
   * Without a gap, the missed broadcasts follow. With a gap, some may be lost, so reload what they
   * keep current. By default, a gap is a warning of the logger {@code imroute}.
   */
  default void onResume(boolean gap) {
    if (gap) {
      Resume.logGap();
    }
  }

  /** The cluster has ended the membership in a group, or the part in a service. */
  default void onLeft(Recipient groupOrService) {}

  /**
   * An id of a fenced holder is about to move, and has handled its last message. Save its state
   * now. The id can still send. After a crash, a kick or a lost lease, this is not called.
   */
  default void onFinish() throws Exception {}

  /** The client has ended, or the id is no longer held. This is the last call. */
  default void onEnded(ImrouteException reason) {}
}
