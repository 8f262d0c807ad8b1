package imroute.client;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Knows which live messages wait in a listener's queue, so that the loop can withdraw some while
 * the listener blocks.
 *
 * <p>The sender of a request, or of a direct message with the ack client, still waits for the
 * listener, so such a message can be withdrawn. All others are owed to the listener, and are only
 * counted here.
 */
final class Waiting {
  private static final int MAX_CANCELLED = 1024;

  // Guarded by this. The sets keep the order of arrival. An idle id has none.
  private @Nullable Set<Message> returnable;
  private @Nullable Set<String> cancelled;

  // The loop writes the first, and the listener's queue the second.
  private long owedAdded;
  private volatile long owedBegun;

  /** Runs in the loop. */
  void add(Message message, Delivery delivery) {
    if (!isAwaited(message, delivery)) {
      owedAdded++;
      return;
    }
    synchronized (this) {
      if (returnable == null) {
        returnable = new LinkedHashSet<>();
      }
      returnable.add(message);
    }
  }

  /** Runs in the listener's queue. Returns false if the message was returned or cancelled. */
  boolean begin(Message message, Delivery delivery) {
    if (!isAwaited(message, delivery)) {
      owedBegun++;
      return true;
    }
    synchronized (this) {
      boolean isCancelled = cancelled != null && cancelled.remove(message.getId());
      if (returnable == null || !returnable.remove(message)) {
        return false;
      }
      if (returnable.isEmpty()) {
        returnable = null;
      }
      return !isCancelled;
    }
  }

  static boolean isAwaited(Message message, Delivery delivery) {
    return message.isRequest() || (message.wantsAck() && delivery.audience == null);
  }

  /** The request may still be on its way, because its cancellation can overtake it. */
  synchronized void cancel(String requestId) {
    if (cancelled == null) {
      cancelled = new LinkedHashSet<>();
    }
    cancelled.add(requestId);
    if (cancelled.size() > MAX_CANCELLED) {
      cancelled.remove(cancelled.iterator().next());
    }
  }

  synchronized List<Message> takeReturnable() {
    List<Message> all = returnable == null ? new ArrayList<>() : new ArrayList<>(returnable);
    returnable = null;
    return all;
  }

  /** Runs in the loop. */
  synchronized boolean isEmpty() {
    return returnable == null && owedAdded == owedBegun;
  }

  /** Returns how many owed messages have begun so far. */
  long owedBegun() {
    return owedBegun;
  }

  /** Runs in the loop. Returns whether owed messages wait, or have begun since an earlier count. */
  boolean hasBacklog(long begunBefore) {
    return owedAdded > begunBefore;
  }
}
