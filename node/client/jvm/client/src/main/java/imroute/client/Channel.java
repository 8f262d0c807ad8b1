package imroute.client;

/** One login of a session: a connection's own one, or a slot. */
class Channel {
  /** How many messages the node may send to a slot before its listener has taken them. */
  static final int CREDIT = 64;

  /**
   * The same while the id waits for an answer. Unless the connection is fenced, an answer does not
   * overtake the messages that wait in the node, and the listener may be waiting for it.
   */
  private static final int CREDIT_FOR_ANSWERS = 4096;

  private static final int PORTION = CREDIT / 2;

  final Link link;
  final int slot;
  final Session session;

  /** Whether the node, or the end of the link, has ended this login. */
  boolean closed;

  /** The credit that the node has left, and the messages that the listener has not taken. */
  private int credit = CREDIT;

  private int untaken;

  Channel(Link link, int slot, Session session) {
    this.link = link;
    this.slot = slot;
    this.session = session;
  }

  void write(Frame frame) {
    if (!closed) {
      link.write(frame.putInt("slot", slot));
    }
  }

  /** Counts a {@code deliver}, until {@link #returnCredit}. */
  void takeCredit() {
    credit--;
    untaken++;
    grantCredit();
  }

  void returnCredit() {
    untaken--;
    grantCredit();
  }

  void grantCredit() {
    boolean needsAnswer = session.calls.awaitsAnswer() && !session.receiver.answersAreFree;
    int limit = needsAnswer ? CREDIT_FOR_ANSWERS : CREDIT;
    while (slot != 0 && credit <= PORTION && untaken + credit + PORTION <= limit) {
      credit += PORTION;
      grantPortion();
    }
  }

  void grantPortion() {
    write(portion());
  }

  static Frame portion() {
    return new Frame("credit").putInt("credit", PORTION);
  }
}
