package imroute.client;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** A change to a stored message. {@link Message#apply} applies it. */
public final class Revision {
  /** What a revision changes. */
  public enum Kind {
    /** The text is replaced. */
    EDIT,
    /** A user sets a reaction. */
    REACT,
    /** A user removes a reaction. */
    UNREACT,
    /** An open message grows. */
    APPEND,
    /** An open message ends. The revision has its whole text. */
    END,
    /** The data is replaced. */
    DATA,
    /** Another author begins a streamed message again. */
    RESTART
  }

  private static final List<String> TYPES =
      Arrays.asList("edit", "react", "unreact", "append", "data", "restart");

  final Frame frame;
  private final String me;

  Revision(Frame frame, String me) {
    this.frame = frame;
    this.me = me;
  }

  /** Returns what has changed. */
  public Kind getKind() {
    return frame.getBoolean("end") ? Kind.END : Kind.valueOf(frame.type().toUpperCase(Locale.ROOT));
  }

  /** Returns the group, or the other user. */
  public Recipient getConversation() {
    return Recipient.of(frame).asConversation();
  }

  /** Returns the number of the message. */
  public long getSeq() {
    return frame.getLong("seq");
  }

  /** Returns the position of the revision among all changes. */
  public long getAt() {
    return frame.getLong("at");
  }

  /** Returns the id that made the revision. */
  public String getFrom() {
    return frame.getString("from");
  }

  /** Returns whether this user made it, on any device. */
  public boolean isMine() {
    return Recipient.userOf(getFrom()).equals(me);
  }

  /** Returns the new text, the piece or the data. A piece may end inside a character. */
  public String getText() {
    return Payload.of(frame).text();
  }

  /** Returns the key of a reaction. */
  public String getKey() {
    return frame.getString("key");
  }

  /** Returns how many users have set that key now. */
  public int getCount() {
    return frame.getInt("count");
  }

  static boolean isOne(Frame frame) {
    return TYPES.contains(frame.type());
  }
}
