package imroute.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Joins the acks and the credit of the slots of one connection into frames with to_slots. */
final class BundledAcks {
  private static final long FLUSH_MILLIS = 10;
  private static final int MAX_SLOTS = 4096;

  private final Loop loop;
  private final Link link;

  /** Guarded by this. The bundles with recipients that have finished since the last flush. */
  private List<Delivery> unflushed = new ArrayList<>();

  /** Owned by the loop. The slots that are to get one portion of credit. */
  private final Set<Channel> credited = new LinkedHashSet<>();

  BundledAcks(Loop loop, Link link) {
    this.loop = loop;
    this.link = link;
  }

  /** Keeps a slow recipient from holding back the acks of the others. Any thread may call it. */
  synchronized void flushSoon(Delivery bundle) {
    unflushed.add(bundle);
    if (unflushed.size() == 1) {
      loop.post(() -> loop.after(FLUSH_MILLIS, this::flush));
    }
  }

  void flush() {
    takeUnflushed().forEach(Delivery::flush);
  }

  private synchronized List<Delivery> takeUnflushed() {
    List<Delivery> taken = unflushed;
    unflushed = new ArrayList<>();
    return taken;
  }

  /** Grants a portion of credit after the loop's present task. */
  void grant(Channel slot) {
    if (credited.isEmpty()) {
      loop.post(this::writeCredit);
    }
    if (!credited.add(slot)) {
      slot.write(Channel.portion()); // a frame names no slot twice
    }
  }

  private void writeCredit() {
    if (credited.size() == 1) {
      credited.iterator().next().write(Channel.portion());
    } else {
      write(Channel.portion(), new ArrayList<>(credited));
    }
    credited.clear();
  }

  /** Writes a frame for those of the slots that have not ended. */
  void write(Frame frame, List<Channel> slots) {
    int[] numbers = new int[slots.size()];
    int count = 0;
    for (Channel slot : slots) {
      if (!slot.closed) {
        numbers[count++] = slot.slot;
      }
    }
    for (int from = 0; from < count; from += MAX_SLOTS) {
      link.write(
          frame.putSlots(Arrays.copyOfRange(numbers, from, Math.min(count, from + MAX_SLOTS))));
    }
  }
}
