package imroute.client;

import java.util.concurrent.atomic.AtomicLong;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Asks each login for the messages to many that the session has missed, and reports gaps.
 *
 * <p>The ticket names the list that a node keeps for the session, and the count says how much of it
 * has arrived. So the request waits until the former login can bring no more. The node's answer
 * covers only the groups that were joined before the request. If a join takes effect later, the gap
 * is reported here. That report waits for the joins, so that nothing falls between the
 * application's reload and the next message.
 */
final class Resume {
  private static final long LOG_PAUSE_MILLIS = 1000;
  private static final AtomicLong nextLogAt = new AtomicLong(Loop.now());

  private final Session session;

  private String ticket = "";
  private long received;
  private long stored;
  private int logins;
  private boolean requested;
  private boolean owesGap;

  Resume(Session session) {
    this.session = session;
  }

  /** Logs at most once per second, because all ids of a holder have their gaps together. */
  static void logGap() {
    long due = nextLogAt.get();
    if (Loop.now() >= due && nextLogAt.compareAndSet(due, Loop.now() + LOG_PAUSE_MILLIS)) {
      String text =
          "messages may be missing; reload the state in Listener.onResume, or in a"
              + " listener of Spring's SocketGapEvent";
      Logger.getLogger("imroute").logp(Level.WARNING, null, null, text);
    }
  }

  void welcomed() {
    logins++;
    requested = false;
  }

  /**
   * Asks once for each login, when its joins and its sync are sent and the former login has ended.
   */
  void request(Channel channel) {
    if (!requested) {
      requested = true;
      channel.write(
          new Frame("resume")
              .put("ticket", ticket)
              .putLong("received", ticket.isEmpty() ? 0 : received)
              .putInt("count", ticket.isEmpty() ? 0 : stored + 1));
    }
  }

  void count(Delivery delivery) {
    if (delivery.audience != null && delivery.isStored) {
      stored++;
    } else if (delivery.audience != null) {
      received++;
    }
  }

  void answered(Frame answer) {
    boolean hadTicket = !ticket.isEmpty();
    boolean gap = answer.getBoolean("gap") || (!hadTicket && logins > 1);
    ticket = answer.getString("ticket");
    received = 0;
    stored = 0;
    if (hadTicket || gap) {
      report(gap);
    }
  }

  /** Notes the end of a join, and reports a gap that is owed once no other join is open. */
  void joined(boolean withGap) {
    owesGap |= withGap;
    if (owesGap && !session.memberships().isRejoining()) {
      owesGap = false;
      report(true);
    }
  }

  private void report(boolean gap) {
    session.receiver.tell(listener -> listener.onResume(gap));
  }
}
