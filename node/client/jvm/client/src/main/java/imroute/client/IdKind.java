package imroute.client;

import java.util.Objects;

/**
 * Ids that start on demand: a message to one that nobody holds opens it in one of the holders that
 * have declared the kind. A kind never changes: each setter returns a new one.
 *
 * <p>A stored direct message to such an id is a job. It opens the id, and is done when the listener
 * returns. If the listener throws or calls {@link Message#fail}, the job comes again after a
 * growing pause, and later jobs wait: see {@link PermanentException} and {@link
 * RetryAfterException}.
 */
public final class IdKind {
  /** Opens one id. */
  public interface Opener {
    /**
     * Loads the id's state, and returns who gets its messages. The id has its epoch already. After
     * an exception, or after 30 s, up to two other holders try. Then the callers get {@code
     * UNAVAILABLE}.
     */
    Listener open(Held id) throws Exception;
  }

  final String pattern;
  final Opener opener;
  final HoldOptions options;
  final long idleMillis;

  /** 0 means that the kind has no sync. */
  final int maxAttempts;

  private final int limit;
  private final boolean rebalance;

  private IdKind(
      String pattern,
      Opener opener,
      HoldOptions options,
      long idleMillis,
      int limit,
      boolean rebalance,
      int maxAttempts) {
    this.pattern = pattern;
    this.opener = opener;
    this.options = options;
    this.idleMillis = idleMillis;
    this.limit = limit;
    this.rebalance = rebalance;
    this.maxAttempts = maxAttempts;
  }

  /** Returns the kind of all ids that match a pattern such as {@code room-*}. */
  public static IdKind of(String pattern, Opener opener) {
    if (pattern.length() < 2 || pattern.indexOf('*') != pattern.length() - 1) {
      throw new IllegalArgumentException("pattern " + pattern + ": want a prefix and one star");
    }
    HoldOptions options = HoldOptions.defaults().ifFree();
    return new IdKind(pattern, Objects.requireNonNull(opener), options, 300_000, 0, false, 0);
  }

  /** Sets the time without a message after which an id is released. The default is 5 minutes. */
  public IdKind idleMillis(long millis) {
    long idle = Settings.positive("idleMillis", millis);
    return new IdKind(pattern, opener, options, idle, limit, rebalance, maxAttempts);
  }

  /** Sets the time to finish, as {@link HoldOptions#finishMillis} does. */
  public IdKind finishMillis(long millis) {
    HoldOptions longer = options.finishMillis(millis);
    return new IdKind(pattern, opener, longer, idleMillis, limit, rebalance, maxAttempts);
  }

  /**
   * Lets every client send to these ids, so check the sender in the listener. The messages of one
   * user open at most a tenth of the {@link #limit}. Otherwise the ids accept only back ends,
   * servers, and clients whose token or ACL names them.
   */
  public IdKind asPublic() {
    HoldOptions forAll = options.asPublic();
    return new IdKind(pattern, opener, forAll, idleMillis, limit, rebalance, maxAttempts);
  }

  /** Sets the most ids of this kind in this holder. The default is 10,000. */
  public IdKind limit(int ids) {
    Settings.positive("limit", ids);
    return new IdKind(pattern, opener, options, idleMillis, ids, rebalance, maxAttempts);
  }

  /** Has the other holders release their ids beyond the average when this one declares the kind. */
  public IdKind rebalance() {
    return new IdKind(pattern, opener, options, idleMillis, limit, true, maxAttempts);
  }

  /**
   * Makes the stored messages of an id's persistent groups count as jobs too, and makes live
   * messages and requests wait for the jobs that were stored before the id was opened.
   */
  public IdKind sync() {
    return sync(Integer.MAX_VALUE);
  }

  /** Is {@link #sync()}, and sets a job aside for an operator after so many attempts. */
  public IdKind sync(int maxAttempts) {
    Settings.positive("maxAttempts", maxAttempts);
    return new IdKind(pattern, opener, options, idleMillis, limit, rebalance, maxAttempts);
  }

  boolean matches(String id) {
    return id.regionMatches(0, pattern, 0, pattern.length() - 1);
  }

  Frame declaration(boolean isFirst) {
    return new Frame("declare")
        .put("to", pattern)
        .putInt("limit", limit)
        .put("keep", maxAttempts > 0)
        .put("public", options.sender == HoldOptions.Sender.SHOWN)
        .put("rebalance", rebalance && isFirst);
  }
}
