package imroute.client;

/** How an id is held. Options never change: each method returns new ones. */
public final class HoldOptions {
  private static final HoldOptions DEFAULTS = new HoldOptions(false, true, false, 0, 0, 5000);

  final boolean ifFree;
  final boolean resume;
  final boolean sync;
  final long since;
  final int syncLimit;
  final long finishMillis;

  private HoldOptions(
      boolean ifFree, boolean resume, boolean sync, long since, int syncLimit, long finishMillis) {
    this.ifFree = ifFree;
    this.resume = resume;
    this.sync = sync;
    this.since = since;
    this.syncLimit = syncLimit;
    this.finishMillis = finishMillis;
  }

  /** Returns the options that take the id over from whoever has it. */
  public static HoldOptions defaults() {
    return DEFAULTS;
  }

  /** Leaves the id to its present owner, and fails with {@code ALREADY_ONLINE} instead. */
  public HoldOptions ifFree() {
    return new HoldOptions(true, resume, sync, since, syncLimit, finishMillis);
  }

  /**
   * Asks for no {@linkplain Settings#resume(boolean) replay}, for an id that ignores messages to
   * many.
   */
  public HoldOptions withoutResume() {
    return new HoldOptions(ifFree, false, sync, since, syncLimit, finishMillis);
  }

  /** Catches up on stored messages, as {@link Imroute.Builder#syncFrom} does. */
  public HoldOptions syncFrom(long at) {
    return new HoldOptions(ifFree, resume, true, at, syncLimit, finishMillis);
  }

  /** Bounds a catch-up, as {@link Imroute.Builder#syncLimit} does. */
  public HoldOptions syncLimit(int messages) {
    return new HoldOptions(ifFree, resume, sync, since, Sync.checkLimit(messages), finishMillis);
  }

  /** Sets the time to finish before a release or a move: 5 s by default, and at most a minute. */
  public HoldOptions finishMillis(long millis) {
    if (millis < 1 || millis > 60_000) {
      throw new IllegalArgumentException("finishMillis must be 1 to 60,000, and is " + millis);
    }
    return new HoldOptions(ifFree, resume, sync, since, syncLimit, millis);
  }
}
