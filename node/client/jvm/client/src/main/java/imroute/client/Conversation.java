package imroute.client;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One row in the list of a user's conversations. It never changes. */
public final class Conversation {
  final Frame head;
  private final @Nullable Message last;

  Conversation(Frame head, @Nullable Message last) {
    this.head = head;
    this.last = last;
  }

  /** Returns the group, or the other user. */
  public Recipient getWith() {
    return Recipient.of(head).asConversation();
  }

  /** Returns the last message, or null if the user may read none. */
  public @Nullable Message getLast() {
    return last;
  }

  /** Returns the unread messages from others. 1000 also stands for more. */
  public int getUnread() {
    return head.getInt("count");
  }

  /** Returns the number of the last message. */
  public long getSeq() {
    return head.getLong("seq");
  }

  /** Returns how far this user has read. */
  public long getRead() {
    return head.getLong("read");
  }

  /** Returns how far the other user of a direct conversation has read. */
  public long getSeen() {
    return head.getLong("seen");
  }

  /** Returns whether the user has turned its push notifications off. */
  public boolean isMuted() {
    return head.getBoolean("muted");
  }

  /** Returns the user's own text for it, such as a mark for pinning. */
  public String getOwnData() {
    return head.getString("own_data");
  }

  /** Returns the room's JSON text, or null. */
  public @Nullable String getData() {
    return head.getStringOrNull("data");
  }

  /** Reads the answer to a list: each head is followed by its last message, if it has one. */
  static List<Conversation> of(List<Frame> parts, Session session) {
    List<Conversation> rows = new ArrayList<>();
    for (Frame part : parts) {
      if (part.type().equals("head")) {
        rows.add(new Conversation(part, null));
      } else if (!rows.isEmpty()) {
        Frame head = rows.remove(rows.size() - 1).head;
        rows.add(new Conversation(head, new Message(part, session)));
      }
    }
    return rows;
  }
}
