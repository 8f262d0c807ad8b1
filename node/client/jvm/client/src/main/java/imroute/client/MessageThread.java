package imroute.client;

import java.util.Collections;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One stored conversation with its outbox. Edits, reactions and recalls are calls of the client,
 * with {@link #getConversation()} as their first argument.
 */
public final class MessageThread {
  private final Imroute client;
  private final Recipient with;

  MessageThread(Imroute client, Recipient with) {
    this.client = client;
    this.with = with;
  }

  /** Returns the group, or the other user. */
  public Recipient getConversation() {
    return with;
  }

  /** Shows the messages now and after each change. A slow observer skips to the latest state. */
  public Subscription observe(Executor executor, Consumer<ThreadState> observer) {
    Observers.Observer<ThreadState> added =
        new Observers.Observer<>(client.loop, executor, observer);
    if (!client.loop.post(() -> client.views().observe(with, added))) {
      ImrouteException why = client.whyEnded();
      added.show(
          new ThreadState(
              Collections.emptyList(),
              Collections.emptyList(),
              null,
              false,
              false,
              false,
              true,
              why));
    }
    return added.subscription(client.loop, () -> client.views().forget(with, added));
  }

  /** Adds 30 earlier messages to the thread that is observed. */
  public void loadMore() {
    client.loop.post(() -> client.views().loadMore(with));
  }

  /**
   * Shows the 30 messages up to this one and the 30 after it, or its neighbours if it is gone. Call
   * it before or while observing. New messages are not added while {@link ThreadState#hasNewer}.
   * The place is forgotten when the last observer leaves.
   */
  public void openAt(long seq) {
    client.loop.post(() -> client.views().openAt(with, Unsigned.max(seq, 1)));
  }

  /** Returns to the latest messages after {@link #openAt}. */
  public void openAtEnd() {
    client.loop.post(() -> client.views().openAt(with, 0));
  }

  /** Adds 30 later messages after {@link #openAt}. */
  public void loadNewer() {
    client.loop.post(() -> client.views().loadNewer(with));
  }

  /**
   * Puts a message into the outbox. The client stores such messages in their order and once each,
   * however long an outage lasts. The future has the message's key once the {@link Storage} has it.
   * It fails if that fails, or if the outbox has about 8 MiB, or all have 64 MiB together.
   */
  public CompletableFuture<String> enqueue(String text) {
    return client.outbox.enqueue(with, Objects.requireNonNull(text), client::used);
  }

  /** Sends a failed message of the outbox again, after the others. */
  public void retry(String key) {
    client.loop.post(() -> {
      client.used();
      client.outbox.retry(with, key);
    });
  }

  /** Removes a message from the outbox. One that is under way may still be stored. */
  public void discard(String key) {
    client.loop.post(() -> client.outbox.discard(with, key));
  }

  /**
   * Takes a message back that has not been stored yet. The future completes when the {@link
   * Storage} has removed it. It has true if the message is certain never to be stored, and false if
   * an attempt may have reached the cluster, which is assumed after a restart.
   */
  public CompletableFuture<Boolean> cancel(String key) {
    CompletableFuture<Boolean> cancelled = new CompletableFuture<>();
    if (!client.loop.post(() -> client.outbox.cancel(with, key, cancelled))) {
      cancelled.completeExceptionally(client.whyEnded());
    }
    return cancelled;
  }

  /**
   * Marks the messages that the thread has as read, or all if it is not observed. Open messages at
   * its end stay unread, so that their push notification still comes. If the future fails for lack
   * of a connection, the client sends the mark later.
   */
  public CompletableFuture<@Nullable Void> markRead() {
    CompletableFuture<Long> upTo = new CompletableFuture<>();
    client.post(upTo, () -> findLastRead(upTo));
    return upTo.thenCompose(seq ->
        seq == 0
            ? CompletableFuture.<@Nullable Void>completedFuture(null)
            : client.markRead(with, seq));
  }

  private void findLastRead(CompletableFuture<Long> upTo) {
    long known = client.views().lastUnread(with);
    client.marks.add(with, known);
    if (client.views().isObserved(with)) {
      client.loop.complete(upTo, known);
      return;
    }
    client
        .history(with, 0, 10)
        .whenCompleteAsync(
            (messages, error) -> {
              if (error == null) {
                long last = Marks.lastComplete(messages);
                client.loop.post(() -> client.marks.add(with, last));
                upTo.complete(last);
              } else {
                upTo.completeExceptionally(error);
              }
            },
            client.loop.workers);
  }
}
