package imroute.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** One conversation at one moment. It never changes. */
public final class ThreadState {
  private final List<Message> messages;
  private final List<Outgoing> outbox;
  private final @Nullable Conversation conversation;
  private final boolean loading;
  private final boolean more;
  private final boolean newer;
  private final boolean stale;
  private final @Nullable ImrouteException error;

  ThreadState(
      List<Message> messages,
      List<Outgoing> outbox,
      @Nullable Conversation conversation,
      boolean loading,
      boolean more,
      boolean newer,
      boolean stale,
      @Nullable ImrouteException error) {
    this.messages = messages;
    this.outbox = outbox;
    this.conversation = conversation;
    this.loading = loading;
    this.more = more;
    this.newer = newer;
    this.stale = stale;
    this.error = error;
  }

  /** Returns the messages that are loaded, the oldest first and without gaps. */
  public List<Message> getMessages() {
    return messages;
  }

  /** Returns the messages that are not stored yet. Show them after the others. */
  public List<Outgoing> getOutbox() {
    return outbox;
  }

  /** Returns its row with the unread count and the read marks, or null if it has none. */
  public @Nullable Conversation getConversation() {
    return conversation;
  }

  /** Returns whether the first page, or one that was asked for, is still on its way. */
  public boolean isLoading() {
    return loading;
  }

  /** Returns whether {@link MessageThread#loadMore} may find earlier messages. */
  public boolean hasMore() {
    return more;
  }

  /** Returns whether {@link MessageThread#loadNewer} may find later messages. */
  public boolean hasNewer() {
    return newer;
  }

  /**
   * Returns whether the content may be out of date, because the client is offline or has not read
   * it again yet.
   */
  public boolean isStale() {
    return stale;
  }

  /** Returns why the last read failed, or null. The content stays, and is read again later. */
  public @Nullable ImrouteException getError() {
    return error;
  }
}
