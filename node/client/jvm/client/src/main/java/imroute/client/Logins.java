package imroute.client;

import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;

/** The ids of a holder that wait for their login. Only so many are under way at once. */
final class Logins {
  private static final int MAX_UNDER_WAY = 1000;

  private final Holder holder;
  private final Set<Held> waiting = new LinkedHashSet<>();
  private int underWay;

  Logins(Holder holder) {
    this.holder = holder;
  }

  /** Logs the id in when its turn has come, if it still needs that. */
  void add(Held held) {
    Slots connection = holder.usable();
    if (held.session.endedBy() == null && (connection == null || held.needsLogin(connection))) {
      waiting.add(held);
      proceed();
    }
  }

  void remove(Held held) {
    waiting.remove(held);
  }

  void answered() {
    underWay--;
    proceed();
  }

  void proceed() {
    Slots connection = holder.usable();
    while (connection != null && underWay < MAX_UNDER_WAY && !waiting.isEmpty()) {
      Iterator<Held> first = waiting.iterator();
      Held held = first.next();
      first.remove();
      if (held.needsLogin(connection)) {
        underWay++;
        held.logIn();
      }
    }
  }
}
