package imroute.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** One connection of a holder, with its slots. */
final class Slots {
  final Link link;
  final @Nullable Lease lease;

  /** When the node may have capacity again, or null if it has never been full. */
  @Nullable Long fullUntil;

  private final Shared shared;
  private final Runnable onEmpty;
  private final BundledAcks acks;

  private boolean retired;
  private boolean saidBye;
  private final Map<Integer, Slot> slots = new HashMap<>();
  private int lastNumber;

  /** A login of a held id. It lasts until the node's kick. */
  final class Slot extends Channel {
    final Held held;

    private Slot(int number, Held held) {
      super(Slots.this.link, number, held.session);
      this.held = held;
    }

    /** The acks of a slot must precede its bye, and the steps of its move. */
    @Override
    void write(Frame frame) {
      if (frame.type().equals("bye") || frame.has("handover")) {
        acks.flush();
      }
      super.write(frame);
    }

    @Override
    void grantPortion() {
      acks.grant(this);
    }

    Slots connection() {
      return Slots.this;
    }
  }

  Slots(Link link, Frame welcome, Runnable onEmpty) {
    this.link = link;
    this.shared = link.own.session.shared;
    this.onEmpty = onEmpty;
    this.lease = welcome.getBoolean("fenced") ? new Lease(shared.loop, link) : null;
    this.acks = new BundledAcks(shared.loop, link);
    if (lease == null) {
      link.addTimeToPings();
    }
  }

  boolean isFull() {
    return fullUntil != null && Loop.now() < fullUntil;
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
    if (frame.has("slot")) {
      receive(frame.getInt("slot"), frame);
    } else if (frame.type().equals("deliver")) {
      deliver(frame.takeSlots(), new Delivery(frame, shared, acks));
    } else {
      for (int number : frame.takeSlots()) {
        receive(number, frame);
      }
    }
  }

  private void deliver(int[] numbers, Delivery bundle) {
    try {
      for (int number : numbers) {
        Slot slot = slots.get(number);
        if (slot != null) {
          slot.session.receive(slot, bundle);
        }
      }
    } finally {
      bundle.release();
    }
  }

  private void receive(int number, Frame frame) {
    Slot slot = slots.get(number);
    if (slot == null) {
      return;
    }
    if (frame.type().equals("kick")) {
      slot.held.slotEnded(slot, frame);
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
    if (slots.isEmpty()) {
      onEmpty.run();
    }
  }

  /** Takes no new slots from now on. Its plain ones move to another connection. */
  void retire() {
    retired = true;
  }

  boolean isRetired() {
    return retired;
  }

  void closeIfEmpty() {
    if (slots.isEmpty() && !saidBye) {
      retired = true;
      saidBye = true;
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
