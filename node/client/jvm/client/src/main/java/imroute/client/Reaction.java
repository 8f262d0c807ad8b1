package imroute.client;

/** The users who have set one key on a message. */
public final class Reaction {
  private final Frame frame;

  Reaction(Frame frame) {
    this.frame = frame;
  }

  /** Returns the key, such as an emoji. */
  public String getKey() {
    return frame.getString("key");
  }

  /** Returns how many users have set it. */
  public int getCount() {
    return frame.getInt("count");
  }

  /** Returns whether this user is among them. */
  public boolean isOwn() {
    return frame.getBoolean("own");
  }
}
