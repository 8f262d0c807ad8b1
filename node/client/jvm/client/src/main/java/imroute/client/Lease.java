package imroute.client;

/**
 * The right of a fenced connection to begin handlers. It counts from the moment a ping was sent, so
 * it ends here before it ends at the node. Once it has ended, no later pong brings it back.
 */
final class Lease {
  private static final long PING_MILLIS = 500;
  private static final long MARGIN_MILLIS = 300;

  private final Loop loop;
  private final Link link;

  /** Makes the times in pings positive. */
  private final long origin = Loop.now() - 1;

  private Loop.Timer expiry;
  private volatile boolean granted;
  private volatile long endsAt;

  /** The same moment on the wall clock, which also runs while the machine is suspended. */
  private volatile long endsAtWallTime;

  Lease(Loop loop, Link link) {
    this.loop = loop;
    this.link = link;
    this.expiry = loop.noTimer;
  }

  void renew() {
    if (!link.isEnded()) {
      link.ping(new Frame("ping").putLong("sent", Loop.now() - origin));
      loop.after(PING_MILLIS, this::renew);
    }
  }

  /** Any thread may ask. */
  boolean holds() {
    return granted
        && !link.isEnded()
        && Loop.now() < endsAt
        && System.currentTimeMillis() < endsAtWallTime;
  }

  void pong(Frame pong) {
    if (granted && !holds()) {
      end();
      return;
    }
    long until = origin + pong.getLong("sent") + pong.getInt("lease_ms") - MARGIN_MILLIS;
    long left = until - Loop.now();
    if (pong.has("sent") && pong.has("lease_ms") && left > 0 && (!granted || until > endsAt)) {
      endsAt = until;
      endsAtWallTime = System.currentTimeMillis() + left;
      granted = true;
      expiry.cancel();
      expiry = loop.after(left, this::end);
    }
  }

  private void end() {
    link.end(new ImrouteException(Code.LEASE_LOST, "the connection's lease has ended"));
  }
}
