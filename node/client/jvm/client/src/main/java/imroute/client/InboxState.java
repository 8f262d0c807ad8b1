package imroute.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The list of conversations at one moment. It never changes. */
public final class InboxState {
  private final List<Conversation> conversations;
  private final int unread;
  private final boolean loading;
  private final boolean more;
  private final boolean stale;
  private final @Nullable ImrouteException error;

  InboxState(
      List<Conversation> conversations,
      int unread,
      boolean loading,
      boolean more,
      boolean stale,
      @Nullable ImrouteException error) {
    this.conversations = conversations;
    this.unread = unread;
    this.loading = loading;
    this.more = more;
    this.stale = stale;
    this.error = error;
  }

  /** Returns the conversations that are loaded, the latest first. */
  public List<Conversation> getConversations() {
    return conversations;
  }

  /** Returns the unread total of all conversations that are not muted, loaded or not. */
  public int getUnread() {
    return unread;
  }

  /** Returns whether the first page, or one that was asked for, is still on its way. */
  public boolean isLoading() {
    return loading;
  }

  /** Returns whether {@link Inbox#loadMore} would add conversations. */
  public boolean hasMore() {
    return more;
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
