package imroute.client;

import java.util.HashMap;
import java.util.Map;
import java.util.logging.Level;
import org.jspecify.annotations.Nullable;

/**
 * The connections of a holder. New ids log in on the current one. A former one stays while it has
 * slots: briefly if its node drains, and indefinitely if its node is only full.
 */
final class Connections {
  private static final long LOG_PAUSE_MILLIS = 60_000;

  /**
   * Longer than an id pauses between logins, so that it cannot alternate between two full nodes.
   */
  private static final long FULL_MILLIS = 10_000;

  private final Shared shared;
  private final Connector connector;
  private final Kinds kinds;

  private volatile @Nullable Slots current;

  // Owned by the loop.
  private final Map<Link, Slots> open = new HashMap<>();
  private long logRefusalAt = Loop.now();

  Connections(Shared shared, Connector connector, Kinds kinds) {
    this.shared = shared;
    this.connector = connector;
    this.kinds = kinds;
  }

  /** Any thread may ask. */
  @Nullable Slots current() {
    return current;
  }

  @Nullable Slots of(Link link) {
    return open.get(link);
  }

  /** Makes a link that has logged in the current connection. */
  void add(Link link, Frame welcome) {
    Slots former = current;
    Slots connection = new Slots(link, welcome, this::closeUnused);
    open.put(link, connection);
    current = connection;
    if (connection.lease != null) {
      connection.lease.renew();
    }
    if (former != null && former.fullUntil == null) {
      former.retire();
    }
    closeUnused();
  }

  void lost(Link link, ImrouteException why) {
    Slots connection = open.remove(link);
    if (connection != null && connection == current && why.getCode() != Code.BYE) {
      shared.loop.log(
          Level.INFO,
          "lost the connection to the imroute node " + link.node + ": " + why.getMessage());
    }
    current = connection == current ? null : current;
    link.own.session.end(why);
    if (connection != null) {
      kinds.lost(connection);
      connection.lost(why);
    }
  }

  /** Returns the connection for new logins, or null if there is none at the moment. */
  @Nullable Slots usable() {
    Slots connection = current;
    return connection != null && connection.takesLogins() ? connection : null;
  }

  boolean hasCapacity() {
    Slots connection = usable();
    return connection != null && !connection.isFull();
  }

  /** A node has refused the login of an id. */
  void refused(Slots connection, ImrouteException why, boolean isFull) {
    if (isFull || why.getCode() == Code.BAD_TOKEN) {
      shared.lastError = why;
      if (Loop.now() >= logRefusalAt) {
        logRefusalAt = Loop.now() + LOG_PAUSE_MILLIS;
        shared.loop.log(
            Level.WARNING,
            "the imroute node " + connection.link.node + " refuses ids: " + why.getMessage());
      }
    }
    if (isFull) {
      connection.fullUntil = Loop.now() + FULL_MILLIS;
    }
    if (isFull && connection == current) {
      findCapacity();
    }
  }

  /**
   * Directs new logins to another node. The ids that work stay where they are: if they moved along,
   * they would fill that node too.
   */
  private void findCapacity() {
    for (Slots other : open.values()) {
      if (other != current
          && other.takesLogins()
          && !other.isFull()
          && connector.activate(other.link)) {
        current = other;
        closeUnused();
        return;
      }
    }
    connector.searchFurtherNode();
  }

  /** A former connection stays until the present one has the kinds, so that those never vanish. */
  void closeUnused() {
    Slots present = current;
    for (Slots connection : open.values()) {
      if (present != null && connection != present && kinds.areDeclaredOn(present)) {
        connection.closeIfEmpty();
      }
    }
  }
}
