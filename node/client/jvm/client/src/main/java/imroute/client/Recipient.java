package imroute.client;

import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Whom a message is for. A user or a group also names a stored conversation. */
public final class Recipient {
  /** What the name of a recipient means. */
  public enum Kind {
    /** One id, such as {@code bob} or {@code bob/phone}. */
    CLIENT,
    /** All devices of a user. */
    USER,
    /** The members of a group. */
    GROUP,
    /** One instance of a service. */
    SERVICE,
    /** Every id that begins with the name. */
    PREFIX,
    /** Every client of the tenant. */
    ALL,
    /** Every client of the tenant except the sender. */
    OTHERS;

    final String inFrames = ordinal() == 0 ? "" : name().toLowerCase(Locale.ROOT);
  }

  private static final Kind[] KINDS = Kind.values();

  private final Kind kind;
  private final String name;

  private Recipient(Kind kind, String name) {
    this.kind = kind;
    this.name = Objects.requireNonNull(name, "name");
  }

  /** Returns the one client with this id. */
  public static Recipient client(String id) {
    return new Recipient(Kind.CLIENT, id);
  }

  /** Returns all devices of a user. */
  public static Recipient user(String name) {
    return new Recipient(Kind.USER, name);
  }

  /** Returns the members of a group. */
  public static Recipient group(String name) {
    return new Recipient(Kind.GROUP, name);
  }

  /** Returns one instance of a service. */
  public static Recipient service(String name) {
    return new Recipient(Kind.SERVICE, name);
  }

  /** Returns every client whose id begins with the prefix. The token must allow that. */
  public static Recipient prefix(String prefix) {
    return new Recipient(Kind.PREFIX, prefix);
  }

  /** Returns every client of the tenant. The token must allow that. */
  public static Recipient all() {
    return new Recipient(Kind.ALL, "");
  }

  /** Returns every client of the tenant except the sender. The token must allow that. */
  public static Recipient others() {
    return new Recipient(Kind.OTHERS, "");
  }

  /** Returns what the name means. */
  public Kind getKind() {
    return kind;
  }

  /** Returns the name, which is empty for all and others. */
  public String getName() {
    return name;
  }

  static Recipient of(Frame frame) {
    String kind = frame.getString("kind");
    for (Kind known : KINDS) {
      if (known.inFrames.equals(kind)) {
        return new Recipient(known, frame.getString("to"));
      }
    }
    return client(frame.getString("to"));
  }

  static String userOf(String id) {
    int slash = id.indexOf('/');
    return slash < 0 ? id : id.substring(0, slash);
  }

  /** Returns the one spelling of a conversation: a direct one is named by its user. */
  Recipient asConversation() {
    return kind == Kind.CLIENT ? user(userOf(name)) : this;
  }

  Frame frame(String type) {
    return new Frame(type).put("kind", kind.inFrames).put("to", name);
  }

  /** The store names the other user of a direct conversation without a kind. */
  Frame conversationFrame(String type) {
    return kind == Kind.USER ? new Frame(type).put("to", name) : frame(type);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Recipient
        && kind == ((Recipient) other).kind
        && name.equals(((Recipient) other).name);
  }

  @Override
  public int hashCode() {
    return 31 * kind.ordinal() + name.hashCode();
  }

  @Override
  public String toString() {
    return kind.name().toLowerCase(Locale.ROOT) + ":" + name;
  }
}
