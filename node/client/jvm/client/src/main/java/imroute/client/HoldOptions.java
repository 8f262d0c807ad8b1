package imroute.client;

/** How an id is held. Options never change: each method returns new ones. */
public final class HoldOptions {
  private static final HoldOptions DEFAULTS =
      new HoldOptions(false, true, false, 0, 0, 5000, Sender.UNSAID);

  /** Whether the reader of the id's messages learns who has sent them. */
  enum Sender {
    UNSAID,
    SHOWN,
    HIDDEN
  }

  final boolean ifFree;
  final boolean resume;
  final boolean sync;
  final long since;
  final int syncLimit;
  final long finishMillis;
  final Sender sender;

  private HoldOptions(
      boolean ifFree,
      boolean resume,
      boolean sync,
      long since,
      int syncLimit,
      long finishMillis,
      Sender sender) {
    this.ifFree = ifFree;
    this.resume = resume;
    this.sync = sync;
    this.since = since;
    this.syncLimit = syncLimit;
    this.finishMillis = finishMillis;
    this.sender = sender;
  }

  /** Returns the options that take the id over from whoever has it. */
  public static HoldOptions defaults() {
    return DEFAULTS;
  }

  /** Leaves the id to its present owner, and fails with {@code ALREADY_ONLINE} instead. */
  public HoldOptions ifFree() {
    return new HoldOptions(true, resume, sync, since, syncLimit, finishMillis, sender);
  }

  /**
   * Asks for no {@linkplain Settings#resume(boolean) replay}, for an id that ignores messages to
   * many.
   */
  public HoldOptions withoutResume() {
    return new HoldOptions(ifFree, false, sync, since, syncLimit, finishMillis, sender);
  }

  /** Catches up on stored messages, as {@link Imroute.Builder#syncFrom} does. */
  public HoldOptions syncFrom(long at) {
    return new HoldOptions(ifFree, resume, true, at, syncLimit, finishMillis, sender);
  }

  /** Bounds a catch-up, as {@link Imroute.Builder#syncLimit} does. */
  public HoldOptions syncLimit(int messages) {
    int limit = Sync.checkLimit(messages);
    return new HoldOptions(ifFree, resume, sync, since, limit, finishMillis, sender);
  }

  /** Sets the time to finish before a release or a move: 5 s by default, and at most a minute. */
  public HoldOptions finishMillis(long millis) {
    if (millis < 1 || millis > 60_000) {
      throw new IllegalArgumentException("finishMillis must be 1 to 60,000, and is " + millis);
    }
    return new HoldOptions(ifFree, resume, sync, since, syncLimit, millis, sender);
  }

  /**
   * Lets every client send to an id of a fenced holder, as {@link #showsSender} does for a socket.
   * Otherwise such an id gets direct messages only from back ends, servers, and clients whose token
   * or ACL names it. For an id of a kind, {@link IdKind#asPublic} decides.
   */
  public HoldOptions asPublic() {
    return showsSender();
  }

  /**
   * Says that the id's socket learns who has sent each message, so that every user may send to it.
   * This overrules {@link #hidesSender}, which the Spring starter adds for each socket.
   */
  public HoldOptions showsSender() {
    return new HoldOptions(ifFree, resume, sync, since, syncLimit, finishMillis, Sender.SHOWN);
  }

  /**
   * Says that the id's socket does not learn who has sent a message. The id then gets direct
   * messages only from back ends, servers, MQTT devices, its own user, and clients whose token
   * names it in the {@code send} list.
   */
  public HoldOptions hidesSender() {
    return sender == Sender.SHOWN
        ? this
        : new HoldOptions(ifFree, resume, sync, since, syncLimit, finishMillis, Sender.HIDDEN);
  }
}
