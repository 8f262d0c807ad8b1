package imroute.client;

import java.util.Collections;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * The user's stored conversations, kept current while they are observed. They follow other devices,
 * recalls and reconnects, so the app needs no counters or database of its own.
 */
public final class Inbox {
  private final Imroute client;

  Inbox(Imroute client) {
    this.client = client;
  }

  /** Shows the list now and after each change. A slow observer skips to the latest state. */
  public Subscription observe(Executor executor, Consumer<InboxState> observer) {
    Observers.Observer<InboxState> added =
        new Observers.Observer<>(client.loop, executor, observer);
    if (!client.loop.post(() -> client.views().observe(added))) {
      added.show(new InboxState(Collections.emptyList(), 0, false, false, true, client.whyEnded()));
    }
    return added.subscription(client.loop, () -> client.views().forget(added));
  }

  /**
   * Shows the messages of all outboxes that wait or have failed, the oldest first, now and after
   * each change. That includes conversations that are not listed. To retry or cancel one, use the
   * thread of its conversation.
   */
  public Subscription observeUnsent(Executor executor, Consumer<List<Outgoing>> observer) {
    Observers.Observer<List<Outgoing>> added =
        new Observers.Observer<>(client.loop, executor, observer);
    if (!client.loop.post(() -> client.views().unsentObservers.add(added))) {
      added.show(Collections.emptyList());
    }
    return added.subscription(client.loop, () -> client.views().unsentObservers.remove(added));
  }

  /** Adds 50 conversations to the list that is observed. */
  public void loadMore() {
    client.loop.post(() -> client.views().loadMore());
  }

  /** Returns the conversation with a user or a group. The object is cheap, and holds no state. */
  public MessageThread thread(Recipient with) {
    Recipient conversation = with.asConversation();
    if (conversation.getKind() != Recipient.Kind.USER
        && conversation.getKind() != Recipient.Kind.GROUP) {
      throw new IllegalArgumentException(with + " is neither a user nor a group");
    }
    return new MessageThread(client, conversation);
  }
}
