package imroute.client;

import java.util.Arrays;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The live messages that were handled: the last 1,024 ids of each of the last 1,024 senders.
 *
 * <p>Up to 64 readers share one record, in which each message has a bit for each reader. A holder
 * gives the members of a group such a record, so a message costs it two bits for each member.
 */
final class Repeats {
  private static final int LIMIT = 1024;

  // Guarded by this.
  private @Nullable LinkedHashMap<Long, Ids> senders;
  private int readers;
  private long agedInRound;

  /** One reader's view of the record. Any thread may use it. */
  final class Reader {
    private final long bit;

    private Reader(long bit) {
      this.bit = bit;
    }

    boolean contains(long sender, long id) {
      return (readersOf(sender, id) & bit) != 0;
    }

    void add(long sender, long id) {
      mark(sender, id, bit);
    }

    Repeats record() {
      return Repeats.this;
    }
  }

  synchronized boolean isFull() {
    return readers == Long.SIZE;
  }

  /** A bit is never used again, so a new reader inherits nothing. */
  synchronized Reader newReader() {
    return new Reader(1L << readers++);
  }

  private synchronized long readersOf(long sender, long id) {
    Ids ids = senders == null ? null : senders.get(sender);
    return ids == null ? 0 : ids.readersOf(id);
  }

  private synchronized void mark(long sender, long id, long bit) {
    if (senders == null) {
      senders = new LinkedHashMap<>(2, 1, true);
    }
    senders.computeIfAbsent(sender, any -> new Ids()).mark(id, bit);
    if (senders.size() > LIMIT) {
      senders.remove(senders.keySet().iterator().next());
    }
  }

  /**
   * Forgets the senders that have been silent since the previous round, and returns whether none is
   * left.
   */
  synchronized boolean age(long round) {
    if (senders != null && round != agedInRound) {
      senders.values().removeIf(Ids::age);
      senders = senders.isEmpty() ? null : senders;
    }
    agedInRound = round;
    return senders == null;
  }

  /** The messages of one sender, as a ring of pairs: an id, and the bits of its readers. */
  private static final class Ids {
    private long[] ring = new long[2];
    private int size;
    private int next;
    private long highest;
    private boolean silent;

    long readersOf(long id) {
      int at = find(id);
      return at < 0 ? 0 : ring[at + 1];
    }

    /** Returns the index of the nth latest pair. */
    private int latest(int n) {
      int at = next - 2 * n;
      return at < 0 ? at + ring.length : at;
    }

    private int find(long id) {
      if (Unsigned.above(id, highest)) {
        return -1;
      }
      for (int n = 1; n <= size; n++) {
        if (ring[latest(n)] == id) {
          return latest(n);
        }
      }
      return -1;
    }

    void mark(long id, long bit) {
      silent = false;
      int at = find(id);
      if (at >= 0) {
        ring[at + 1] |= bit;
        return;
      }
      if (2 * size == ring.length && size < LIMIT) {
        ring = Arrays.copyOf(ring, 2 * ring.length);
      }
      next %= ring.length;
      ring[next++] = id;
      ring[next++] = bit;
      size = Math.min(size + 1, LIMIT);
      highest = Unsigned.max(highest, id);
    }

    boolean age() {
      boolean wasSilent = silent;
      silent = true;
      return wasSilent;
    }
  }
}
