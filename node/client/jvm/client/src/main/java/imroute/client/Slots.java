package imroute.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** One connection of a holder, with its slots. */
final class Slots {
  final Link link;
  final @Nullable Lease lease;

  private boolean retired;
  private boolean replaced;
  private final Map<Integer, Slot> slots = new HashMap<>();
  private int lastNumber;

  /** A login of a held id. It lasts until the node's kick. */
  final class Slot extends Channel {
    final Held held;

    private Slot(int number, Held held) {
      super(Slots.this.link, number, held.session);
      this.held = held;
    }

    Slots connection() {
      return Slots.this;
    }
  }

  Slots(Link link, @Nullable Lease lease) {
    this.link = link;
    this.lease = lease;
  }

  boolean takesLogins() {
    return !retired && !link.isEnded() && (lease == null || lease.holds());
  }

  Slot open(Held held) {
    do {
      lastNumber = lastNumber % Integer.MAX_VALUE + 1;
    } while (slots.containsKey(lastNumber));
    Slot slot = new Slot(lastNumber, held);
    slots.put(lastNumber, slot);
    return slot;
  }

  void receive(Frame frame) {
    Slot slot = slots.get(frame.getInt("slot"));
    if (slot == null) {
      return;
    }
    if (frame.type().equals("kick")) {
      slot.held.slotEnded(slot, new ImrouteException(frame));
    } else {
      slot.held.receive(slot, frame);
    }
  }

  /** Forgets a slot that the node has ended. A fenced one must confirm that. */
  void confirm(Slot slot) {
    if (slots.remove(slot.slot) == null) {
      return;
    }
    if (lease != null) {
      link.write(new Frame("bye").putInt("slot", slot.slot));
    }
    if (replaced && slots.isEmpty()) {
      link.bye();
    }
  }

  /** Takes no new slots, because the node sends the holder away. */
  void retire() {
    retired = true;
  }

  /** Ends with the last slot, because the holder has another connection now. */
  void replace() {
    retired = true;
    replaced = true;
    if (slots.isEmpty()) {
      link.bye();
    }
  }

  void lost(ImrouteException why) {
    for (Slot slot : new ArrayList<>(slots.values())) {
      slot.held.connectionLost(slot, why);
    }
    slots.clear();
  }
}
