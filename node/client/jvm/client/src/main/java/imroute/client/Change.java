package imroute.client;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A change to a stored conversation, other than a message or a revision. */
public final class Change {
  /** What a change does. */
  public enum Kind {
    /** The conversation is new, or has changed while the device was away. It ends at seq. */
    UPDATED,
    /** Somebody has read up to seq. */
    READ,
    /** The message seq has lost its payload. */
    RECALLED,
    /** All messages up to seq were deleted. */
    DELETED,
    /** One user of a direct conversation was deleted, and the conversation too. */
    ERASED,
    /** The user is no longer a persistent member. */
    LEFT,
    /** The data of the room has changed. */
    ROOM,
    /** The user has muted the conversation, or changed its own data. */
    PREFERENCES
  }

  private static final List<String> TYPES =
      Arrays.asList("head", "mark", "recall", "leave", "room", "prefer");

  private final Frame frame;

  Change(Frame frame) {
    this.frame = frame;
  }

  /** Returns the group, or the other user. */
  public Recipient getConversation() {
    return Recipient.of(frame).asConversation();
  }

  /** Returns the id that has read or recalled, or an empty text. */
  public String getFrom() {
    return frame.getString("client");
  }

  /** Returns the number of the message that the kind speaks of. */
  public long getSeq() {
    return frame.getLong("seq");
  }

  /**
   * Returns the number of the first message that a catch-up brings, for {@code UPDATED}, or 0. If
   * the application lacks earlier ones, {@link Endpoint#historyAfter} has them.
   */
  public long getFirst() {
    return getKind() == Kind.UPDATED ? frame.getLong("first") : 0;
  }

  /** Returns the position of the change, or 0 if it has none. */
  public long getAt() {
    return frame.getLong("at");
  }

  /** Returns the unread messages, for {@code UPDATED}. 1000 also stands for more. */
  public int getUnread() {
    return frame.getInt("count");
  }

  /** Returns the room's JSON text for {@code ROOM}, or null. */
  public @Nullable String getData() {
    return frame.getStringOrNull("data");
  }

  /** Returns whether the conversation is muted, for {@code PREFERENCES}. */
  public boolean isMuted() {
    return frame.getBoolean("muted");
  }

  /** Returns the user's own text, for {@code PREFERENCES}. */
  public String getOwnData() {
    return frame.getString("own_data");
  }

  /** Returns what has changed. */
  public Kind getKind() {
    switch (frame.type()) {
      case "mark":
        return Kind.READ;
      case "recall":
        if (!frame.has("first")) {
          return Kind.RECALLED;
        }
        return frame.code() == Code.GONE ? Kind.ERASED : Kind.DELETED;
      case "leave":
        return Kind.LEFT;
      case "room":
        return Kind.ROOM;
      case "prefer":
        return Kind.PREFERENCES;
      default:
        return Kind.UPDATED;
    }
  }

  /** Returns whether this head says that recalled messages have lost the name of their author. */
  boolean isByDeletedUser() {
    return getFrom().equals("(deleted)");
  }

  static boolean isOne(Frame frame) {
    return TYPES.contains(frame.type());
  }
}
