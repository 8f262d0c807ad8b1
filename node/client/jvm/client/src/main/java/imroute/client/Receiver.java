package imroute.client;

import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.logging.Level;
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

  volatile Listener listener;

  /** Decides, right before the listener would get a message, whether it still may. */
  volatile @Nullable Predicate<Message> gate;

  /** If set, runs in the listener's queue after onMessage has thrown, and ends the id. */
  volatile @Nullable Runnable onFailure;

  /** Whether answers take no credit, as on a fenced connection. */
  boolean answersAreFree;

  /** Whether the node forwards to the next holder what the listener will not begin. */
  volatile boolean returnsMessages;

  /** Set when a client is closed or an id is abandoned. What still waits is then dropped. */
  volatile boolean closed;

  final Waiting waiting = new Waiting();

  // For Due. The listener's queue writes the first two.
  volatile long handledCount;
  volatile long slowEndedAt = Long.MIN_VALUE;
  volatile long slowMillis = Long.MAX_VALUE;

  private volatile boolean abandoned;
  private volatile boolean loggedDrop;
  private volatile long handlingSince = IDLE;

  /** The open stage of an {@link AsyncListener}. Its value says whether it has succeeded. */
  private volatile @Nullable CompletableFuture<Boolean> awaited;

  /** Owned by the loop. What was handled, by audience. The key null has all other messages. */
  private final Map<@Nullable String, Repeats.Reader> repeats = new HashMap<>(2);

  // Owned by the listener's queue. The first and the highest at that were handled without sync.
  private long firstStored;
  private long lastStored;

  // The loop writes the first, and the listener's queue the second.
  private long receivedBytes;
  private volatile long settledBytes;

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
    queue.execute(() -> {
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
    return !closed && (current == null || current.test(message));
  }

  /** Takes a live message, or a stored one for a session without sync. */
  void deliver(Channel from, Delivery delivery) {
    Repeats.Reader seen = repeatsOf(from.slot == 0 ? null : delivery.audience);
    Message message = new Message(delivery.frame, delivery.payload, session);
    retain(delivery);
    waiting.add(message, delivery);
    queue.execute(new Turn(from, delivery, message, seen));
  }

  /** The place of a message in the listener's queue. */
  private final class Turn implements Runnable {
    private final Channel from;
    private final Delivery delivery;
    private final Message message;
    private final Repeats.Reader seen;
    private boolean isReturned;

    Turn(Channel from, Delivery delivery, Message message, Repeats.Reader seen) {
      this.from = from;
      this.delivery = delivery;
      this.message = message;
      this.seen = seen;
    }

    @Override
    public void run() {
      if (isReturned) {
        settle(from, delivery, false);
      } else {
        deliverOnce(from, delivery, message, seen);
      }
    }

    void returnIfOwed() {
      if (!isReturned && !delivery.isStored && !Waiting.isAwaited(message, delivery)) {
        isReturned = true;
        giveBack(message);
      }
    }
  }

  private void deliverOnce(Channel from, Delivery delivery, Message message, Repeats.Reader seen) {
    if (!waiting.begin(message, delivery)) {
      settle(from, delivery, false);
    } else if (isInStoredRange(delivery) || seen.contains(delivery.sender, delivery.id)) {
      settle(from, delivery, message.wantsAck());
    } else if (admits(message)) {
      handle(
          message,
          handled -> {
            boolean accepted = handled && !(message.wantsAck() && message.isRefused());
            if (accepted) {
              seen.add(delivery.sender, delivery.id);
              extendStoredRange(delivery);
            } else if (!handled) {
              failed(message);
            }
            settle(from, delivery, accepted && message.wantsAck());
          });
    } else {
      if (message.isRequest() && !message.isExpired()) {
        drop(message);
      } else if (!message.isRequest() && !delivery.isStored && returnsMessages) {
        giveBack(message);
      } else if (!message.isRequest() && !message.wantsAck()) {
        logDrop();
      }
      settle(from, delivery, false);
    }
  }

  /** Fails the waiting requests, and lets the other live messages follow the id. */
  void returnWaiting() {
    for (Message message : waiting.takeReturnable()) {
      if (returnsMessages && !message.isRequest()) {
        giveBack(message);
      } else {
        drop(message);
      }
    }
    if (returnsMessages) {
      queue.forEachWaiting(task -> {
        if (task instanceof Turn) {
          ((Turn) task).returnIfOwed();
        }
      });
    }
  }

  private void giveBack(Message message) {
    shared.loop.post(() -> {
      Channel channel = session.channel();
      if (channel == null) {
        logDrop();
      } else {
        Frame deliver = message.frame.copy().put("to_slots", Collections.emptyList());
        channel.write(deliver.putLong("epoch", session.epoch()));
      }
    });
  }

  private static void drop(Message message) {
    message.fail(Faults.DROPPED, "the id has ended before it could begin this request");
  }

  /** The senders of such messages get no error, so only the log can tell of the loss. */
  private void logDrop() {
    if (!loggedDrop) {
      loggedDrop = true;
      shared.loop.log(
          Level.WARNING, session.id() + " has ended before its listener got all messages");
    }
  }

  /**
   * Stored messages come in the order of their at, so the range recognises repeats that {@link
   * Repeats} has forgotten. A number below the range may be a new one from another cluster.
   */
  private boolean isInStoredRange(Delivery delivery) {
    return delivery.isStored
        && !Unsigned.above(firstStored, delivery.id)
        && !Unsigned.above(delivery.id, lastStored);
  }

  private void extendStoredRange(Delivery delivery) {
    if (delivery.isStored) {
      firstStored = firstStored == 0 ? delivery.id : firstStored;
      lastStored = Unsigned.max(lastStored, delivery.id);
    }
  }

  /**
   * Takes a stored message for a session with sync. If the listener got it, {@code then} learns
   * whether that has succeeded.
   */
  void deliverStored(Channel from, Delivery delivery, Consumer<Boolean> then) {
    Message message = new Message(delivery.frame, delivery.payload, session);
    retain(delivery);
    queue.execute(() -> {
      if (!admits(message)) {
        settle(from, delivery, false);
        return;
      }
      handle(
          message,
          handled -> {
            settle(from, delivery, false);
            then.accept(handled);
          });
    });
  }

  /** Takes a stored message that may begin only if the node says so. */
  void deliverWork(Channel from, Delivery delivery, Work work, Work.Round round) {
    Message message = new Message(delivery.frame, delivery.payload, session);
    Runnable settle = () -> settle(from, delivery, false);
    retain(delivery);
    queue.execute(() -> {
      if (round.isOver || !admits(message)) {
        round.isOver = true;
        settle.run();
        return;
      }
      CompletableFuture<Integer> attempt = work.ask(round, message.getAt());
      queue.pauseUntil(
          attempt,
          () -> {
            message.attempt = attempt.getNow(0);
            attempt(message, work, round, settle);
          });
    });
  }

  private void attempt(Message message, Work work, Work.Round round, Runnable settle) {
    if (message.attempt == 0) {
      settle.run();
    } else if (!admits(message)) {
      work.notBegun(round, message.getAt());
      settle.run();
    } else {
      handle(
          message,
          handled -> {
            if (handled && !message.isRefused()) {
              work.done(message.getAt());
            } else {
              work.failed(message.getAt(), message.failure);
            }
            if (!handled) {
              failed(message);
            }
            settle.run();
          });
    }
  }

  private void retain(Delivery delivery) {
    receivedBytes += delivery.weight;
    delivery.retain();
  }

  private void settle(Channel from, Delivery delivery, boolean acknowledge) {
    settledBytes += delivery.weight;
    delivery.settle(from, acknowledge);
  }

  /** Returns the bytes of the messages that the listener has not finished, shared ones included. */
  long unsettledBytes() {
    return receivedBytes - settledBytes;
  }

  private Repeats.Reader repeatsOf(@Nullable String audience) {
    Repeats.Reader seen = repeats.get(audience);
    if (seen == null) {
      seen = (audience == null ? new Repeats() : shared.repeatsOf(audience)).newReader();
      repeats.put(audience, seen);
    }
    return seen;
  }

  /** An empty record stays while messages wait, because they are about to be added to it. */
  void forgetOldMessages(long round) {
    boolean isIdle = !isBusy();
    repeats.values().removeIf(seen -> seen.record().age(round) && isIdle);
  }

  /** Calls the listener. {@code then} learns whether that succeeded, before the next event. */
  private void handle(Message message, Consumer<Boolean> then) {
    Listener current = listener;
    boolean handled = false;
    handlingSince = Loop.now();
    try {
      if (current instanceof AsyncListener) {
        CompletionStage<?> stage = ((AsyncListener) current).onMessageAsync(message);
        if (!hasSucceeded(stage)) {
          await(message, stage, then);
          return;
        }
      } else {
        current.onMessage(message);
      }
      handled = true;
    } catch (Throwable e) {
      handled = message.takeThrown(e);
      if (!handled) {
        shared.loop.report(e);
      }
    }
    endHandling();
    then.accept(handled);
  }

  /** Due reads these fields in the opposite order, and so never misses a slow message. */
  private void endHandling() {
    if (slowMillis != Long.MAX_VALUE && handlingMillis() > slowMillis) {
      slowEndedAt = Loop.now();
    }
    handledCount++;
    handlingSince = IDLE;
  }

  boolean isHandling() {
    return handlingSince != IDLE;
  }

  /** Subclasses, such as the JDK's minimal stage, may refuse these queries. */
  private static boolean hasSucceeded(CompletionStage<?> stage) {
    if (stage.getClass() != CompletableFuture.class) {
      return false;
    }
    CompletableFuture<?> future = stage.toCompletableFuture();
    return future.isDone() && !future.isCompletedExceptionally();
  }

  private void await(Message message, CompletionStage<?> stage, Consumer<Boolean> then) {
    CompletableFuture<Boolean> outcome = new CompletableFuture<>();
    stage.whenComplete((value, error) -> {
      if (error == null || message.takeThrown(Outcome.unwrap(error))) {
        outcome.complete(true);
      } else if (outcome.complete(false)) {
        shared.loop.report(Outcome.unwrap(error));
      }
    });
    awaited = outcome;
    if (abandoned) {
      outcome.complete(false);
    }
    queue.pauseUntil(
        outcome,
        () -> {
          awaited = null;
          endHandling();
          then.accept(outcome.join());
        });
  }

  /** Returns whether an {@link AsyncListener} has had its present message for so long. */
  boolean isStalled(long millis) {
    CompletableFuture<Boolean> outcome = awaited;
    boolean isOpen = outcome == null || !outcome.isDone();
    return listener instanceof AsyncListener && isOpen && handlingMillis() >= millis;
  }

  /**
   * Abandons an id that has not ended yet, and frees its messages at once, even if the listener
   * blocks. The tasks of a closed receiver call no listener, so the loop may run them.
   */
  void dropQueue() {
    abandon();
    queue.takeWaiting().forEach(Runnable::run);
  }

  /** Stops waiting for an {@link AsyncListener}, and drops all that precedes onEnded. */
  void abandon() {
    closed = true;
    abandoned = true;
    CompletableFuture<Boolean> outcome = awaited;
    if (outcome != null) {
      outcome.complete(false);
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

  /** Returns how long the listener has had its present message, or 0. */
  long handlingMillis() {
    long since = handlingSince;
    return since == IDLE ? 0 : Loop.now() - since;
  }
}
