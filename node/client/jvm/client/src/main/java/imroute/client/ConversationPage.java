package imroute.client;

import java.util.List;

/** A part of the list of conversations. */
public final class ConversationPage {
  private final List<Conversation> conversations;
  private final long next;

  ConversationPage(List<Conversation> conversations, long next) {
    this.conversations = conversations;
    this.next = next;
  }

  /** Returns the conversations, the one with the latest message first. */
  public List<Conversation> getConversations() {
    return conversations;
  }

  /** Returns the {@code before} of the next page, or 0 after the last one. */
  public long getNext() {
    return next;
  }
}
