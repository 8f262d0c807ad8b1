package imroute.client;

import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Hands the messages and events of one session to its listener, and acknowledges them.
 *
 * <p>Repeats are dropped in the listener's queue, not in the loop. A repeat thus waits behind the
 * first copy, and is acknowledged only if the listener has really handled that.
 */
final class Receiver {
  /** Runs in the listener's queue. */
  interface Event {
    void tell(Listener listener) throws Exception;
  }

  private static final int EVENT_WEIGHT = 256;

  final Repeats repeats = new Repeats();

  volatile Listener listener;

  /** Decides, right before the listener would get a message, whether it still may. */
  volatile @Nullable Predicate<Message> gate;

  /** If set, runs in the listener's queue after onMessage has thrown, and ends the id. */
  volatile @Nullable Runnable onFailure;

  /** Whether answers take no credit, as on a fenced connection. */
  boolean answersAreFree;

  private final Session session;
  private final Shared shared;
  private final Serial queue;

  Receiver(Session session, Shared shared, Listener listener) {
    this.session = session;
    this.shared = shared;
    this.listener = listener;
    this.queue = new Serial(shared.loop, shared.callbacks);
  }

  void tell(Event event) {
    tell(EVENT_WEIGHT, event);
  }

  void tell(int weight, Event event) {
    shared.incoming.add(weight);
    queue.execute(
        () -> {
          try {
            event.tell(listener);
          } catch (Exception e) {
            shared.loop.report(e);
          } finally {
            shared.incoming.remove(weight);
          }
        });
  }

  /** Runs a task in the loop, once the listener has handled everything before it. */
  void afterQueued(Runnable task) {
    tell(ignored -> shared.loop.post(task));
  }

  /** Returns whether the caller is the listener, which must not wait for its own queue. */
  boolean isCurrentThread() {
    return queue.isCurrentThread();
  }

  boolean isBusy() {
    return queue.isBusy();
  }

  boolean admits(Message message) {
    Predicate<Message> current = gate;
    return current == null || current.test(message);
  }

  /** Takes a live message, or a stored one for a session without sync. */
  void deliver(Channel from, Frame frame) {
    Message message = new Message(frame, session);
    // A stored message is known by its at alone, and no sender has the instance 0.
    long sender = frame.has("at") ? 0 : frame.getLong("instance");
    long id = frame.getLong(frame.has("at") ? "at" : "id");
    tell(
        frame.weight(),
        listener -> {
          boolean handled = repeats.contains(sender, id);
          boolean admitted = !handled && admits(message);
          try {
            if (admitted) {
              listener.onMessage(message);
              repeats.add(sender, id);
              handled = true;
            }
          } finally {
            // A message that ends its id is acknowledged, or it would end each successor too.
            Runnable endId = admitted && !handled ? onFailure : null;
            settle(from, frame, (handled || endId != null) && message.wantsAck());
            if (endId != null) {
              endId.run();
            }
          }
        });
  }

  /** Returns the credit of a message that the listener is done with, and acknowledges it. */
  void settle(Channel from, Frame frame, boolean acknowledge) {
    if (acknowledge || from.slot != 0) {
      shared.loop.post(
          () -> {
            if (acknowledge) {
              from.write(ack(frame));
            }
            from.returnCredit();
          });
    }
  }

  void answered(Channel from, Frame answer) {
    if (answer.getString("ack").equals("client")) {
      from.write(ack(answer));
    }
    if (!answersAreFree) {
      from.returnCredit();
    }
  }

  private static Frame ack(Frame frame) {
    return new Frame("ack")
        .put("id", frame.getString("id"))
        .put("instance", frame.getString("instance"));
  }
}
