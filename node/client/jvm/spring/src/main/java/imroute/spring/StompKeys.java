package imroute.spring;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys by which messages below the user prefix find their instances.
 *
 * <p>An app may also give that prefix to the broker. A client can then subscribe to {@code
 * /user/bob/inbox} literally, without being bob, so such subscriptions have keys too.
 */
record StompKeys(String userPrefix) {
  static final String USER = "u";
  static final String ANY_LITERAL = "*";

  private static final String LITERAL = "l";

  static String user(String name) {
    return USER + name;
  }

  /** Spring addresses a session with its user's name, or with its id in place of the name. */
  static String session(String name, String id) {
    return "s" + id.length() + ":" + id + (name.equals(id) ? "" : "/" + name);
  }

  /** Returns the user of a destination as DefaultUserDestinationResolver reads it, or null. */
  @Nullable String userOf(String destination) {
    int end = destination.indexOf('/', userPrefix.length());
    return destination.startsWith(userPrefix) && end >= 0
        ? destination.substring(userPrefix.length(), end).replace("%2F", "/")
        : null;
  }

  List<String> ofBrokerMessage(String destination) {
    String user = userOf(destination);
    return user == null ? List.of(StompRouter.EVERYBODY) : List.of(LITERAL + user, ANY_LITERAL);
  }

  /** Returns null if the subscription matches only messages that go to every instance. */
  @Nullable String ofSubscription(String pattern) {
    String fixed = pattern.split("[*?{]", 2)[0];
    String user = userOf(fixed);
    if (user != null) {
      return LITERAL + user;
    }
    boolean overlaps = fixed.startsWith(userPrefix) || userPrefix.startsWith(fixed);
    return overlaps && !fixed.equals(pattern) ? ANY_LITERAL : null;
  }
}
