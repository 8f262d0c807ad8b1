package imroute.client;

/** Whether an id is online. A user is online while any of its devices is. */
public final class Presence {
  private final Frame frame;

  Presence(Frame frame) {
    this.frame = frame;
  }

  /** Returns the id that is watched. */
  public String getClient() {
    return frame.getString("client");
  }

  /** Returns whether it is online. */
  public boolean isOnline() {
    return frame.getBoolean("online");
  }

  /** Returns when an offline user was last connected, since 1970, or 0 if that is not known. */
  public long getLastSeen() {
    return frame.getLong("last_seen");
  }

  @Override
  public String toString() {
    return getClient() + (isOnline() ? " is online" : " is offline");
  }
}
