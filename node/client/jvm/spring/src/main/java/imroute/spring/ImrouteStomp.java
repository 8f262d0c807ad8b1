package imroute.spring;

import java.util.Set;

/**
 * The STOMP users of all instances. The bean exists with {@code imroute.stomp.enabled}. Its answers
 * come from memory, and follow a change in another instance by a round trip.
 */
public interface ImrouteStomp {
  /** Returns whether any instance has a session of this user. */
  boolean isOnline(String user);

  /** Returns a copy of the names of all users who are online. */
  Set<String> users();
}
