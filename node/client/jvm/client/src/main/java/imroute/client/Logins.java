package imroute.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The ids of a holder that wait for their login. Only so many are under way at once, and only one
 * for each id: the node keeps no order between slots, so an earlier hold could replace a later one.
 */
final class Logins {
  private static final int MAX_UNDER_WAY = 1000;

  private final Holder holder;
  private final Set<Held> waiting = new LinkedHashSet<>();

  /** For each id whose login is under way, the later holds that wait for its answer. */
  private final Map<String, List<Held>> underWay = new HashMap<>();

  Logins(Holder holder) {
    this.holder = holder;
  }

  /** Logs the id in when its turn has come, if it still needs that. */
  void add(Held held) {
    if (held.needsLogin()) {
      waiting.add(held);
      proceed();
    }
  }

  void remove(Held held) {
    waiting.remove(held);
  }

  void answered(Held held) {
    List<Held> later = underWay.remove(held.name);
    if (later != null) {
      waiting.addAll(later);
    }
    proceed();
  }

  void proceed() {
    Slots connection = holder.connections.usable();
    while (connection != null && underWay.size() < MAX_UNDER_WAY && !waiting.isEmpty()) {
      Iterator<Held> first = waiting.iterator();
      Held held = first.next();
      first.remove();
      if (held.needsLogin()) {
        begin(held);
      }
    }
  }

  private void begin(Held held) {
    List<Held> later = underWay.putIfAbsent(held.name, new ArrayList<>());
    if (later == null) {
      held.logIn();
    } else {
      later.add(held);
    }
  }
}
