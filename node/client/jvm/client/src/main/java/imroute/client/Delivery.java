package imroute.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A {@code deliver} frame, decoded once for all its recipients. Its payload counts once in the
 * backlog, until the last of them is done.
 *
 * <p>The recipients of a bundle finish on any thread, and only add themselves to a list. The loop
 * acknowledges the whole list with one frame: when the last has finished, or else after a short
 * time (see {@link BundledAcks}).
 */
final class Delivery {
  /** The bytes that a message takes in the queue of one recipient. */
  private static final int RECIPIENT_WEIGHT = 128;

  final Frame frame;
  final Payload payload;
  final boolean isStored;
  final long sender;
  final long id;
  final int weight;

  /** The kind and name of the recipient of a broadcast. Null for a direct message. */
  final @Nullable String audience;

  private final Shared shared;

  /** Null unless the frame has come with {@code to_slots}. */
  private final @Nullable BundledAcks acks;

  // Guarded by this.
  private int unfinished;
  private List<Channel> finished = new ArrayList<>();
  private List<Channel> acknowledged = new ArrayList<>();

  /** The caller hands it to the recipients, and then calls {@link #release}. */
  Delivery(Frame frame, Shared shared, @Nullable BundledAcks acks) {
    this.frame = frame;
    this.shared = shared;
    this.acks = acks;
    payload = Payload.of(frame);
    isStored = frame.has("at");
    // A stored message is known by its at alone, and no sender has the instance 0.
    sender = isStored ? 0 : frame.getLong("instance");
    id = frame.getLong(isStored ? "at" : "id");
    audience = audienceOf(frame);
    weight = frame.weight();
    unfinished = 1;
    shared.incoming.add(weight);
  }

  static @Nullable String audienceOf(Frame frame) {
    String kind = frame.getString("kind");
    switch (kind) {
      case "group":
      case "prefix":
      case "all":
      case "others":
        return kind + ":" + frame.getString("to");
      default:
        return null;
    }
  }

  /** Counts a recipient, until it calls {@link #settle}. */
  synchronized void retain() {
    unfinished++;
    shared.incoming.add(RECIPIENT_WEIGHT);
  }

  /** Returns the credit of a recipient that is done with the message, and may acknowledge it. */
  void settle(Channel recipient, boolean acknowledge) {
    shared.incoming.remove(RECIPIENT_WEIGHT);
    if (acks != null) {
      if (collect(recipient, acknowledge)) {
        acks.flushSoon(this);
      }
    } else if (acknowledge || recipient.slot != 0) {
      shared.loop.dispatch(() -> {
        if (acknowledge) {
          recipient.write(ackOf(frame));
        }
        recipient.returnCredit();
      });
    }
    release();
  }

  /** Returns whether the recipient is the first since the last flush. */
  private synchronized boolean collect(Channel recipient, boolean acknowledge) {
    finished.add(recipient);
    if (acknowledge) {
      acknowledged.add(recipient);
    }
    return finished.size() == 1;
  }

  void release() {
    synchronized (this) {
      if (--unfinished > 0) {
        return;
      }
    }
    shared.incoming.remove(weight);
    if (acks != null) {
      shared.loop.dispatch(this::flush);
    }
  }

  /** Settles for those recipients of a bundle that have finished. Only the loop may call it. */
  synchronized void flush() {
    Objects.requireNonNull(acks).write(ackOf(frame), acknowledged);
    finished.forEach(Channel::returnCredit);
    acknowledged = new ArrayList<>();
    finished = new ArrayList<>();
  }

  static Frame ackOf(Frame deliver) {
    return new Frame("ack")
        .put("id", deliver.getString("id"))
        .put("instance", deliver.getString("instance"));
  }
}
