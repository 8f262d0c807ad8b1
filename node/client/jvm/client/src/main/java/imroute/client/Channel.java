package imroute.client;

/** One login of a session: a connection's own one, or a slot. */
class Channel {
  /** How many messages the node may send to a slot before its listener has taken them. */
  static final int CREDIT = 64;

  final Link link;
  final int slot;
  final Session session;

  /** Whether the node, or the end of the link, has ended this login. */
  boolean closed;

  private int creditOwed;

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

  /** Returns the credit that one {@code deliver} took. */
  void returnCredit() {
    if (slot != 0 && ++creditOwed == CREDIT / 2) {
      write(new Frame("credit").putInt("credit", creditOwed));
      creditOwed = 0;
    }
  }
}
