package imroute.client;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A frame that waits for its result. The loop calls either onResult or onFailure, once. */
final class Call {
  /** What may be done with a frame whose outcome is not known. */
  enum Kind {
    /** A live message. It is repeated only in a new session. */
    LIVE,
    /** A live message that is never repeated, such as a request to a service. */
    ONCE,
    /** A change to the store, which takes effect once however often it is repeated. */
    CHANGE,
    /** A question to the store. Only one runs at a time. */
    QUERY,
    /** Anything else. Repeating it does no harm. */
    PLAIN
  }

  final Frame frame;
  final Kind kind;
  Runnable onSent = () -> {};
  Consumer<Frame> onResult = result -> {};
  Consumer<ImrouteException> onFailure = why -> {};

  /** 0 means that the call has no deadline, and ends with its login instead. */
  long timeoutMillis;

  /** Whether it ends with a deliver that answers it, instead of with its result. */
  boolean wantsAnswer;

  /** The application's future. A call is not sent any more once that is cancelled. */
  @Nullable Future<?> future;

  /** The frames of a query's answer, which precede its result. */
  final List<Frame> parts = new ArrayList<>();

  private boolean repeats = true;

  // Owned by Calls.
  long id;
  long deadline;
  @Nullable Channel channel;
  Loop.@Nullable Timer timer;
  int sends;
  boolean arrived;
  boolean inDoubt;

  Call(Frame frame) {
    this.frame = frame;
    this.kind = kindOf(frame);
  }

  Call within(long millis) {
    timeoutMillis = millis;
    return this;
  }

  Call forThisLogin() {
    return within(0);
  }

  /** Lets the call end with its first result or its login, for a caller that repeats by itself. */
  Call oneAttempt() {
    repeats = false;
    return forThisLogin();
  }

  private static Kind kindOf(Frame frame) {
    switch (frame.type()) {
      case "send":
        if (frame.getBoolean("keep")) {
          return Kind.CHANGE;
        }
        return frame.has("once") || isForService(frame) ? Kind.ONCE : Kind.LIVE;
      case "join":
      case "leave":
        return frame.getBoolean("keep") ? Kind.CHANGE : Kind.PLAIN;
      case "sync":
      case "fetch":
      case "list":
      case "unread":
      case "roster":
      case "reactions":
        return Kind.QUERY;
      case "watch":
      case "unwatch":
      case "renew":
      case "blocked":
      case "declare":
      case "ping":
        return Kind.PLAIN;
      default:
        return Kind.CHANGE;
    }
  }

  static boolean isForService(Frame frame) {
    return frame.getString("kind").equals("service");
  }

  /** Returns whether a late attempt could undo a later call, unless it has an order. */
  boolean needsOrder() {
    switch (frame.type()) {
      case "send":
      case "append":
      case "mark":
      case "recall":
      case "stop":
        return false;
      default:
        return kind == Kind.CHANGE;
    }
  }

  boolean wantsResult() {
    return !isLive() || frame.has("ack") || isForService(frame);
  }

  boolean isLive() {
    return kind == Kind.LIVE || kind == Kind.ONCE;
  }

  /** Returns whether the frame is sent again after this result, without asking the application. */
  boolean repeatsAfter(Code code) {
    if (isLive() || !repeats) {
      return false;
    }
    if (frame.type().equals("sync") && code == Code.UNAVAILABLE) {
      return false; // the node continues by itself
    }
    if (frame.type().equals("renew")) {
      return false; // a later token may do better
    }
    if (kind == Kind.CHANGE) {
      return code == Code.TIMEOUT || code == Code.UNKNOWN || code == Code.UNAVAILABLE;
    }
    return code.getRetryClass() == RetryClass.RETRY_HERE;
  }

  /** Returns whether this refusal says nothing about an earlier attempt. */
  boolean leavesDoubt(Code code) {
    if (!inDoubt || code == Code.TIMEOUT || code == Code.UNKNOWN) {
      return false;
    }
    if ((kind != Kind.LIVE && kind != Kind.CHANGE) || code == Code.BAD_REQUEST) {
      return false;
    }
    switch (frame.type()) {
      case "recall":
      case "edit":
      case "data":
      case "stop":
        return code != Code.GONE && code != Code.FORBIDDEN && code != Code.NOT_AUTHOR;
      default:
        return true;
    }
  }
}
