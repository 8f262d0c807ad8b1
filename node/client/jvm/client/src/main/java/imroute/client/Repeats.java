package imroute.client;

import java.util.Arrays;
import java.util.Iterator;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/** The live messages that were handled: the last 1,024 ids of each of the last 1,024 senders. */
final class Repeats {
  private static final int LIMIT = 1024;

  private @Nullable LinkedHashMap<Long, Ids> senders;

  synchronized boolean contains(long instance, long id) {
    Ids ids = senders == null ? null : senders.get(instance);
    return ids != null && ids.contains(id);
  }

  synchronized void add(long instance, long id) {
    if (senders == null) {
      senders = new LinkedHashMap<>(2, 1, true);
    }
    Ids ids = senders.get(instance);
    if (ids == null) {
      ids = new Ids();
      senders.put(instance, ids);
      if (senders.size() > LIMIT) {
        senders.remove(senders.keySet().iterator().next());
      }
    }
    ids.add(id);
  }

  /** Forgets the senders that have been silent since the former call. */
  synchronized void forgetSilent() {
    if (senders == null) {
      return;
    }
    for (Iterator<Ids> all = senders.values().iterator(); all.hasNext(); ) {
      Ids ids = all.next();
      if (ids.silent) {
        all.remove();
      }
      ids.silent = true;
    }
    if (senders.isEmpty()) {
      senders = null;
    }
  }

  private static final class Ids {
    private long[] ring = new long[1];
    private int size;
    private int next;
    private long highest;
    private boolean silent;

    boolean contains(long id) {
      if (Unsigned.above(id, highest)) {
        return false;
      }
      for (int i = 0; i < size; i++) {
        if (ring[i] == id) {
          return true;
        }
      }
      return false;
    }

    void add(long id) {
      if (next == ring.length) {
        ring = Arrays.copyOf(ring, 2 * next);
      }
      ring[next] = id;
      next = (next + 1) % LIMIT;
      size = Math.min(size + 1, LIMIT);
      highest = Unsigned.max(highest, id);
      silent = false;
    }
  }
}
