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
  private static final long IDLE = Long.MAX_VALUE;

  final Repeats repeats = new Repeats();

  volatile Listener listener;

  /** Decides, right before the listener would get a message, whether it still may. */
  volatile @Nullable Predicate<Message> gate;

  /** If set, runs in the listener's queue after onMessage has thrown, and ends the id. */
  volatile @Nullable Runnable onFailure;

  /** Whether answers take no credit, as on a fenced connection. */
  boolean answersAreFree;

  /** Set when the application has closed its client. What still waits is then dropped. */
  volatile boolean closed;

  private volatile long handlingSince = IDLE;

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
            if (!closed) {
              event.tell(listener);
            }
          } catch (Exception e) {
            shared.loop.report(e);
          } finally {
            shared.incoming.remove(weight);
          }
        });
  }

  void tellEnd(ImrouteException why) {
    queue.execute(() -> listener.onEnded(why));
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
          try {
            if (!handled && admits(message)) {
              handle(message);
              repeats.add(sender, id);
              handled = true;
            } else if (!handled && message.isRequest() && !message.isExpired()) {
              message.fail(Faults.DROPPED, "the id has ended before it could begin this request");
            }
          } finally {
            settle(from, frame, handled && message.wantsAck());
          }
        });
  }

  private void handle(Message message) throws Exception {
    boolean returned = false;
    handlingSince = Loop.now();
    try {
      listener.onMessage(message);
      returned = true;
    } finally {
      handlingSince = IDLE;
      if (!returned) {
        failed(message);
      }
    }
  }

  private void failed(Message message) {
    if (message.isRequest()) {
      message.fail(Faults.HANDLER_FAILED, "the handler failed");
    }
    Runnable endId = onFailure;
    if (endId != null) {
      endId.run();
    }
  }

  /** Returns how long the listener has had its present live message, or 0. */
  long handlingMillis() {
    long since = handlingSince;
    return since == IDLE ? 0 : Loop.now() - since;
  }

  /** Returns the credit of a message that the listener is done with, and acknowledges it. */
  void settle(Channel from, Frame frame, boolean acknowledge) {
    if (acknowledge || from.slot != 0) {
      shared.loop.dispatch(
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
  }

  private static Frame ack(Frame frame) {
    return new Frame("ack")
        .put("id", frame.getString("id"))
        .put("instance", frame.getString("instance"));
  }
}
