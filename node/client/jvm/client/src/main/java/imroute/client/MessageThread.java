package imroute.client;

import java.util.Collections;
import java.util.List;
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
              Collections.emptyList(), Collections.emptyList(), null, false, false, why));
    }
    return added.subscription(client.loop, () -> client.views().forget(with, added));
  }

  /** Adds 30 earlier messages to the thread that is observed. */
  public void loadMore() {
    client.loop.post(() -> client.views().loadMore(with));
  }

  /**
   * Puts a message into the outbox. The client stores such messages in their order and once each,
   * however long an outage lasts. The future has the message's key once the {@link Storage} has it.
   * It fails if that fails, or if the outbox has 8 MiB.
   */
  public CompletableFuture<String> enqueue(String text) {
    return client.outbox.enqueue(with, Objects.requireNonNull(text), client::used);
  }

  /** Sends a failed message of the outbox again, after the others. */
  public void retry(String key) {
    client.loop.post(
        () -> {
          client.used();
          client.outbox.retry(with, key);
        });
  }

  /** Removes a message from the outbox. One that is under way may still be stored. */
  public void discard(String key) {
    client.loop.post(() -> client.outbox.discard(with, key));
  }

  /**
   * Marks the messages that the thread has as read, or all if it is not observed. Open messages at
   * its end stay unread, so that their push notification still comes.
   */
  public CompletableFuture<@Nullable Void> markRead() {
    CompletableFuture<Long> upTo = new CompletableFuture<>();
    client.post(upTo, () -> findLastRead(upTo));
    return upTo.thenCompose(
        seq ->
            seq == 0
                ? CompletableFuture.<@Nullable Void>completedFuture(null)
                : client.markRead(with, seq));
  }

  private void findLastRead(CompletableFuture<Long> upTo) {
    ThreadState state = client.views().state(with);
    if (state != null) {
      client.loop.complete(upTo, lastRead(state.getMessages(), state.getConversation()));
      return;
    }
    client
        .history(with, 0, 10)
        .whenCompleteAsync(
            (messages, error) -> {
              if (error == null) {
                upTo.complete(lastRead(messages, null));
              } else {
                upTo.completeExceptionally(error);
              }
            },
            client.loop.workers);
  }

  /** Returns the seq to mark, or 0 if there is nothing to do. */
  private static long lastRead(List<Message> messages, @Nullable Conversation row) {
    for (int i = messages.size() - 1; i >= 0; i--) {
      long seq = messages.get(i).getSeq();
      if (!messages.get(i).isOpen()) {
        return row == null || Unsigned.above(seq, row.getRead()) ? seq : 0;
      }
    }
    return 0;
  }
}
