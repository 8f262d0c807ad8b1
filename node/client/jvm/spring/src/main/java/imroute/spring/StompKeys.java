package imroute.spring;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The keys by which messages below the user prefix find their instances.
 *
 * <p>An app may also give that prefix to the broker. A client can then subscribe to {@code
 * /user/bob/inbox} literally, without being bob, so such subscriptions have keys too.
 *
 * <p>The keys of subscriptions select no messages. They only inform the other instances, in a way
 * that every release accepts.
 */
record StompKeys(String userPrefix) {
  static final String USER = "u";
  static final String ANY_LITERAL = "*";

  private static final String LITERAL = "l";
  private static final String SESSION = "s";
  private static final String SUBSCRIPTION = "r";
  private static final Pattern LENGTH = Pattern.compile("(\\d{1,9}):");

  record Session(String id, String user) {}

  record Subscription(String session, String id, String destination) {}

  private record Split(String first, String rest) {}

  static String user(String name) {
    return USER + name;
  }

  /** Spring addresses a session with its user's name, or with its id in place of the name. */
  static String session(String name, String id) {
    return SESSION + join(id, name.equals(id) ? "" : "/" + name);
  }

  /** Returns null for any other key, and for a session without a user. */
  static @Nullable Session parseSession(String key) {
    Split id = key.startsWith(SESSION) ? split(key.substring(SESSION.length())) : null;
    return id == null || id.rest().isEmpty()
        ? null
        : new Session(id.first(), id.rest().substring(1));
  }

  static String subscription(String session, String id, String destination) {
    return SUBSCRIPTION + join(session, join(id, destination));
  }

  /** Returns null for any other key. */
  static @Nullable Subscription parseSubscription(String key) {
    Split session =
        key.startsWith(SUBSCRIPTION) ? split(key.substring(SUBSCRIPTION.length())) : null;
    if (session == null) {
      return null;
    }
    Split id = split(session.rest());
    return id == null ? null : new Subscription(session.first(), id.first(), id.rest());
  }

  private static String join(String first, String rest) {
    return first.length() + ":" + first + rest;
  }

  private static @Nullable Split split(String joined) {
    Matcher length = LENGTH.matcher(joined);
    if (!length.lookingAt()) {
      return null;
    }
    int end = length.end() + Integer.parseInt(length.group(1));
    return end > joined.length()
        ? null
        : new Split(joined.substring(length.end(), end), joined.substring(end));
  }

  /** Returns the part of a pattern before its first wildcard. */
  static String fixedPart(String pattern) {
    return pattern.split("[*?{]", 2)[0];
  }

  /** Returns the destination to which a client subscribes for this message: one without a user. */
  String withoutUser(String destination) {
    int end = destination.indexOf('/', userPrefix.length());
    return destination.startsWith(userPrefix) && end >= 0
        ? userPrefix + destination.substring(end + 1)
        : destination;
  }

  /** Returns the destination that convertAndSendToUser was given for this message. */
  String afterUser(String destination) {
    int end = destination.indexOf('/', userPrefix.length());
    return destination.startsWith(userPrefix) && end >= 0
        ? destination.substring(end)
        : destination;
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
    String fixed = fixedPart(pattern);
    String user = userOf(fixed);
    if (user != null) {
      return LITERAL + user;
    }
    boolean overlaps = fixed.startsWith(userPrefix) || userPrefix.startsWith(fixed);
    return overlaps && !fixed.equals(pattern) ? ANY_LITERAL : null;
  }
}
