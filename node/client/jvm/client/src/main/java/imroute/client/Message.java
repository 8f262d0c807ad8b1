package imroute.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import okio.Buffer;
import okio.ByteString;
import org.jspecify.annotations.Nullable;

/** A live or stored message. It never changes: {@link #apply} returns a new one. */
public final class Message {
  /** The most by which a caller waits longer than its request says. */
  private static final long GRACE_MILLIS = 250;

  final Frame frame;
  private final Payload payload;

  /** Null if a test has made the message. */
  private final @Nullable Session session;

  private final long seq;

  /** When the caller of a request gives up, on the loop's clock. */
  private final long deadline;

  private volatile boolean refused;

  /** Why the listener has refused it or has failed. */
  volatile Failure failure = Failure.UNKNOWN;

  /** See {@link #getAttempt}. Set before the listener gets the message. */
  int attempt;

  // Owned by the loop.
  private Loop.@Nullable Timer answerDue;
  private boolean answered;

  Message(Frame frame, Session session) {
    this(frame, Payload.of(frame), session);
  }

  Message(Frame frame, Payload payload, @Nullable Session session) {
    this.frame = frame;
    this.payload = payload;
    this.session = session;
    this.seq = frame.getLong("seq");
    this.deadline = isRequest() ? Loop.now() + frame.getInt("timeout_ms") : 0;
  }

  /** Makes a live direct message, for the tests of an application. An answer to it is dropped. */
  public static Message of(String from, String text) {
    return new Message(liveFrom(from), Payload.of(text), null);
  }

  /** Makes a live message to a group, for the tests of an application. */
  public static Message of(String from, String group, String text) {
    return new Message(
        liveFrom(from).put("kind", "group").put("to", group), Payload.of(text), null);
  }

  private static Frame liveFrom(String from) {
    return new Frame("deliver")
        .put("from", from)
        .putLong("instance", Shared.random())
        .putLong("id", 1);
  }

  private String ownUser() {
    return session == null ? "" : session.user();
  }

  /** Returns the sender's id, which may name a device. */
  public String getFrom() {
    return frame.getString("from");
  }

  /** Returns the sender without its device. */
  public String getUser() {
    return Recipient.userOf(getFrom());
  }

  /** Returns whether this user sent the message, from any device. */
  public boolean isMine() {
    return getUser().equals(ownUser());
  }

  /** Returns the group that the message was sent to, or null. */
  public @Nullable String getGroup() {
    return frame.getString("kind").equals("group") ? frame.getString("to") : null;
  }

  /** Returns the group, or the other user. */
  public Recipient getConversation() {
    return conversationOf(frame, ownUser());
  }

  static Recipient conversationOf(Frame frame, String me) {
    String type = frame.type();
    String sender = Recipient.userOf(frame.getString("from"));
    boolean namesRecipient = type.equals("deliver") || type.equals("entry");
    if (frame.getString("kind").equals("group")) {
      return Recipient.group(frame.getString("to"));
    }
    boolean isMine = sender.equals(me) && frame.has("to");
    return Recipient.user(
        namesRecipient && !isMine ? sender : Recipient.userOf(frame.getString("to")));
  }

  /** Returns the payload as text. That of an open message has only whole characters. */
  public String getText() {
    return isOpen() ? payload.wholeCharacters() : payload.text();
  }

  /** Returns a copy of the payload. */
  public byte[] getBytes() {
    return payload.bytes().toByteArray();
  }

  /**
   * Returns a name that is the same in each duplicate of the message. Forward it if a user's device
   * must recognize a message that reaches it through two holders.
   */
  public String getId() {
    return frame.has("at")
        ? frame.getString("at")
        : frame.getString("instance") + "-" + frame.getString("id");
  }

  /** Returns whether the sender waits for the listener to return. */
  public boolean wantsAck() {
    return !frame.has("at") && frame.getString("ack").equals("client");
  }

  /** Returns whether the sender waits for {@link #reply}. */
  public boolean isRequest() {
    return frame.has("timeout_ms");
  }

  /**
   * Returns how long the caller of a request still waits, or 0 if it has given up. For other
   * messages, it returns {@code Long.MAX_VALUE}.
   */
  public long getMillisLeft() {
    return isRequest() ? Math.max(0, deadline - Loop.now()) : Long.MAX_VALUE;
  }

  /** Returns whether the caller has certainly given up, so that no handler should begin. */
  boolean isExpired() {
    return isRequest() && Loop.now() > deadline + GRACE_MILLIS;
  }

  /** Returns the sender's W3C trace context, or null. */
  public @Nullable String getTraceparent() {
    return frame.getStringOrNull("traceparent");
  }

  /**
   * Returns the number of a stored message in its conversation. It is 0 for a live one, and for a
   * job that is no chat message.
   */
  public long getSeq() {
    return seq;
  }

  /**
   * Returns how often an id of a kind has been given this job, from 1 on and across its holders.
   * For other messages it returns 0.
   */
  public int getAttempt() {
    return attempt;
  }

  /** Returns the key under which a program has scheduled this job, or null. */
  public @Nullable String getScheduleKey() {
    return frame.getStringOrNull("schedule");
  }

  /** Returns the due time of such a job, since 1970, or 0. */
  public long getDueMillis() {
    return frame.getLong("due");
  }

  /** Returns the position of a stored message among all changes, or 0 for a live one. */
  public long getAt() {
    return frame.getLong("at");
  }

  /** Returns when the message was stored, since 1970, or 0 for a live one. */
  public long getTime() {
    return frame.getLong("time");
  }

  /** Returns the number that each revision raises, for {@link Endpoint#editIf}. */
  public long getVersion() {
    return Unsigned.max(frame.getLong("revised"), getAt());
  }

  /** Returns when the text was last edited, since 1970, or 0. */
  public long getEdited() {
    return frame.getLong("edited");
  }

  /** Returns the JSON text that is stored beside the message, or null. */
  public @Nullable String getData() {
    return frame.getStringOrNull("data");
  }

  /** Returns the reactions, sorted by key. */
  public List<Reaction> getReactions() {
    List<Reaction> reactions = new ArrayList<>();
    for (Frame reaction : frame.getFrames("reactions")) {
      reactions.add(new Reaction(reaction));
    }
    return Collections.unmodifiableList(reactions);
  }

  /** Returns whether the device missed the message, and gets it by catching up. */
  public boolean isReplayed() {
    return frame.getBoolean("replayed");
  }

  /** Returns whether a back end imported the message. It never counts as unread. */
  public boolean isImported() {
    return frame.getBoolean("imported");
  }

  /** Returns whether the message was recalled, and so has no payload. */
  public boolean isRecalled() {
    return frame.code() == Code.GONE;
  }

  /** Returns whether the message is being streamed. */
  public boolean isOpen() {
    return frame.getBoolean("open");
  }

  /** Returns whether its stream ended because the author failed or fell silent. */
  public boolean isIncomplete() {
    return frame.getBoolean("incomplete");
  }

  /** Returns whether its stream was stopped. */
  public boolean isStopped() {
    return frame.getBoolean("stopped");
  }

  /** Returns the bytes of the payload and the data. */
  long size() {
    return payload.size() + Payload.of(frame.getString("data")).size();
  }

  /** Returns the frame with which a query would bring the message. */
  Frame toEntry() {
    return payload.addTo(frame.copy().put("type", "entry").put("re", "").put("epoch", ""));
  }

  long instance() {
    return frame.getLong("instance");
  }

  /** Answers a request. Only the first answer counts. */
  public void reply(String text) {
    answer(Payload.of(text), 0);
  }

  /** Answers a request with bytes. */
  public void reply(byte[] bytes) {
    answer(Payload.of(bytes), 0);
  }

  /**
   * Answers that a request has failed. The caller gets the fault and the text. The faults below 100
   * belong to the SDKs.
   *
   * <p>Before its listener has returned, any other live message is refused this way. A sender with
   * {@link Ack#CLIENT} then gets {@code REFUSED} with the text. A job comes again: see {@link
   * IdKind}.
   */
  public void fail(int fault, String text) {
    failure = Failure.refusal(text);
    refused = true;
    if (attempt == 0) { // otherwise the sender does not wait, and the node learns of the failure
      answer(Payload.of(text), Math.max(Faults.HANDLER_FAILED, fault));
    }
  }

  /** Notes what the listener has thrown. Returns whether that only refuses a job. */
  boolean takeThrown(Throwable thrown) {
    Failure why = Failure.of(thrown);
    failure = why;
    if (attempt == 0 || !why.isDecision()) {
      return false;
    }
    refused = true;
    return true;
  }

  boolean isRefused() {
    return refused;
  }

  void expectAnswer(Loop.Timer due) {
    answerDue = due;
  }

  private void answer(Payload content, int fault) {
    Frame answer =
        content
            .addTo(Recipient.client(getFrom()).frame("send"))
            .put("ack", "owner")
            .put("re", frame.getString("id"))
            .put("re_instance", frame.getString("instance"))
            .putInt("fault", fault);
    Session over = session;
    if (over != null) {
      over.shared.loop.dispatch(() -> sendOnce(over, answer));
    }
  }

  private void sendOnce(Session session, Frame answer) {
    if (answered) {
      return;
    }
    answered = true;
    if (answerDue != null) {
      answerDue.cancel();
    }
    Call call = new Call(answer).within(session.shared.timeoutMillis);
    call.onFailure =
        why -> {
          if (why.getCode() == Code.TOO_LARGE && !answer.has("fault")) {
            answered = false;
            fail(Faults.HANDLER_FAILED, "the answer is too large");
          }
          boolean isExpected = why.getCode() == Code.OFFLINE || session.endedBy() != null;
          if (why.getRetryClass() == RetryClass.FINAL && !isExpected) {
            session.shared.loop.report(why);
          }
        };
    session.calls.start(call);
  }

  /** Returns the message after a revision, or this one if it has that already. */
  public Message apply(Revision revision) {
    Frame change = revision.frame;
    long at = change.getLong("at");
    if (revision.getSeq() != seq
        || !revision.getConversation().equals(getConversation())
        || isRecalled()
        || !Unsigned.above(at, frame.getLong("revised"))) {
      return this;
    }
    Frame next = frame.copy().putLong("revised", at).putPayload(ByteString.EMPTY);
    Payload content = Payload.of(change);
    switch (revision.getKind()) {
      case EDIT:
        return new Message(next.putLong("edited", change.getLong("time")), content, session);
      case APPEND:
        return appended(next, change.getLong("offset"), content.bytes());
      case END:
      case RESTART:
        next.put("open", revision.getKind() == Revision.Kind.RESTART)
            .put("incomplete", change.getBoolean("incomplete"))
            .put("stopped", change.getBoolean("stopped"));
        if (change.has("data") || revision.getKind() == Revision.Kind.RESTART) {
          next.put("data", change.getString("data"));
        }
        return new Message(next, content, session);
      case DATA:
        String data = content.text();
        return new Message(next.put("data", data.equals("null") ? "" : data), payload, session);
      default:
        return new Message(next.put("reactions", reactionsAfter(revision)), payload, session);
    }
  }

  private Message appended(Frame next, long offset, ByteString piece) {
    ByteString have = payload.bytes();
    if (!isOpen() || offset > have.size() || offset + piece.size() <= have.size()) {
      return this; // after a gap, the end brings the whole text
    }
    Buffer whole = new Buffer().write(have).write(piece.substring((int) (have.size() - offset)));
    return new Message(next, Payload.of(whole.readByteString()), session);
  }

  private List<Frame> reactionsAfter(Revision revision) {
    Map<ByteString, Frame> byKey = new TreeMap<>();
    for (Frame reaction : frame.getFrames("reactions")) {
      byKey.put(ByteString.encodeUtf8(reaction.getString("key")), reaction);
    }
    ByteString key = ByteString.encodeUtf8(revision.getKey());
    Frame former = byKey.remove(key);
    boolean own = former != null && former.getBoolean("own");
    if (revision.isMine()) {
      own = revision.getKind() == Revision.Kind.REACT;
    }
    if (revision.getCount() > 0) {
      byKey.put(
          key,
          new Frame()
              .put("key", revision.getKey())
              .putInt("count", revision.getCount())
              .put("own", own));
    }
    return new ArrayList<>(byKey.values());
  }

  /** Returns the message without anything that a recall removes. */
  Message recalled() {
    Frame rest = new Frame("entry").putInt("code", Code.GONE.getNumber());
    for (String name : new String[] {"kind", "to", "from", "instance", "seq", "at", "time"}) {
      rest.put(name, frame.getString(name));
    }
    return new Message(rest, Payload.EMPTY, session);
  }

  @Override
  public String toString() {
    return "Message(from=" + getFrom() + ", id=" + getId() + ", " + payload.size() + " bytes)";
  }
}
