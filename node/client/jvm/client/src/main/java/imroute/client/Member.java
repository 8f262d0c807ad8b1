package imroute.client;

/** A persistent member of a group. */
public final class Member {
  private final Frame frame;

  Member(Frame frame) {
    this.frame = frame;
  }

  /** Returns the member's name. */
  public String getUser() {
    return frame.getString("client");
  }

  /** Returns the {@code seq} up to which the member has read. */
  public long getRead() {
    return frame.getLong("read");
  }
}
