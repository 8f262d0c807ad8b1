package imroute.client;

/**
 * A fenced id that is due to move, and first lets its listener finish the present message. A move
 * would give that only {@link HoldOptions#finishMillis}. Later messages do not count, or a busy id
 * would never move, unless they follow a slow one. The loop owns it.
 */
final class Due {
  private static final long POLL_MILLIS = 20;

  private final Session session;
  private final Runnable move;
  private final long began = Loop.now();

  private long checkedAt = began;
  private long handledBefore;

  /** Keeps further stored messages from beginning. */
  Due(Session session, long slowMillis, Runnable move) {
    this.session = session;
    this.move = move;
    this.handledBefore = session.receiver.handledCount;
    session.receiver.slowMillis = slowMillis;
    if (session.work != null) {
      session.work.awaitSeal();
    }
  }

  /** Returns whether the listener has been slow with a message since the id became due. */
  boolean hadSlow() {
    return session.receiver.slowEndedAt >= began;
  }

  /** Asks for the move as soon as the listener allows it. */
  void check() {
    Receiver receiver = session.receiver;
    boolean isRunning = receiver.isHandling() || (session.work != null && session.work.isOpen());
    boolean awaitsHandler = isRunning && receiver.handledCount == handledBefore;
    boolean followsSlow = receiver.slowEndedAt >= checkedAt; // the next may not have begun yet
    if (followsSlow) {
      handledBefore = receiver.handledCount;
    }
    checkedAt = Loop.now();
    if ((awaitsHandler || followsSlow) && session.endedBy() == null) {
      session.shared.loop.after(POLL_MILLIS, this::check);
    } else {
      move.run();
    }
  }
}
