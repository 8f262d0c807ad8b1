package imroute.client;

import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.logging.Logger;

/** How a message is sent. Options never change: each method returns new ones. */
public final class SendOptions {
  private static final SendOptions LIVE = new SendOptions(new Frame(), 0);
  private static final SendOptions STORED = new SendOptions(new Frame().put("keep", true), 0);

  /** A longer payload may have a time-out above the limit, for its upload. */
  private static final int SLOW_UPLOAD_BYTES = 64 << 10;

  private static final Set<String> warned = ConcurrentHashMap.newKeySet();

  private final Frame fields;
  private final long timeoutMillis;

  private SendOptions(Frame fields, long timeoutMillis) {
    this.fields = fields;
    this.timeoutMillis = timeoutMillis;
  }

  /** Returns the options of a message that reaches only those who are online. */
  public static SendOptions live() {
    return LIVE;
  }

  /** Returns the options of a message that is stored in its conversation. */
  public static SendOptions stored() {
    return STORED;
  }

  /** Chooses what the result of a live message proves. */
  public SendOptions ack(Ack ack) {
    return with(fields.copy().put("ack", ack.name().toLowerCase(Locale.ROOT)));
  }

  /**
   * Sets the time-out, which includes the wait for a connection. A live message or a request with
   * more than 60,000 is refused, unless its payload is over 64 KiB.
   */
  public SendOptions timeoutMillis(long millis) {
    return new SendOptions(fields, Settings.positive("timeoutMillis", millis));
  }

  /**
   * Never retries a live message or a request. If a failure leaves its outcome open, the call fails
   * with {@code UNKNOWN}. Otherwise the next holder of the id may get it too, with the same {@link
   * Message#getId}.
   */
  public SendOptions once() {
    return with(fields.copy().put("once", true));
  }

  /**
   * Stores the message once however often this id sends it with this key, also after a restart.
   * Such a message also comes back to its sender.
   */
  public SendOptions key(String key) {
    if (key.isEmpty()) { // all such messages would count as one
      throw new IllegalArgumentException("the key is empty");
    }
    return with(fields.copy().put("keep", true).putLong("instance", Hashes.ofKey(key)));
  }

  /** Stores the message with up to 4 KiB of JSON text beside it. */
  public SendOptions data(String json) {
    return with(fields.copy().put("keep", true).put("data", json));
  }

  /**
   * Stores the message now, and sends it when it is due by the cluster's clock: never earlier, and
   * once. The message replaces a waiting one with the same key and recipient.
   *
   * @param dueMillis the time in milliseconds since 1970
   */
  public SendOptions schedule(String key, long dueMillis) {
    return with(withKey("schedule", key).putLong("due", Settings.positive("dueMillis", dueMillis)));
  }

  /**
   * Removes the waiting message with this key and recipient instead of sending one. The payload
   * must be empty. {@link Result#getCount} is 1 if there was such a message.
   */
  public SendOptions unschedule(String key) {
    return with(withKey("unschedule", key));
  }

  private Frame withKey(String field, String key) {
    if (key.isEmpty()) { // the frame would lack the field, and be an ordinary message
      throw new IllegalArgumentException("the key is empty");
    }
    return fields.copy().put("keep", true).put(field, key);
  }

  /** Returns whether a frame schedules its message, or removes a scheduled one. */
  static boolean schedules(Frame send) {
    return send.has("schedule") || send.has("unschedule");
  }

  /** Passes a W3C trace context on to the recipient. */
  public SendOptions traceparent(String context) {
    return with(fields.copy().put("traceparent", context));
  }

  /** Lets only one author write a stream with this key. See {@link MessageStream#isWon}. */
  public SendOptions exclusive() {
    return with(fields.copy().put("exclusive", true));
  }

  /** Lets this user stop a stream, or every reader with {@code *}. */
  public SendOptions stoppableBy(String user) {
    return with(fields.copy().put("stoppable_by", user));
  }

  SendOptions keep() {
    return with(fields.copy().put("keep", true));
  }

  private SendOptions with(Frame changed) {
    return new SendOptions(changed, timeoutMillis);
  }

  Call call(Recipient to, Payload payload, Shared shared) {
    boolean keep = fields.getBoolean("keep");
    if (!keep && timeoutMillis > Calls.MAX_NODE_TIMEOUT && payload.size() <= SLOW_UPLOAD_BYTES) {
      throw new IllegalArgumentException(
          "timeoutMillis is " + timeoutMillis + ": at most " + Calls.MAX_NODE_TIMEOUT);
    }
    boolean once = fields.getBoolean("once");
    if (keep) {
      warnOfAck("a stored message, whose result says that it is stored");
      if (once) {
        warnOnce("once has no effect on a stored message, which comes again if its handler fails");
      }
    }
    // Nodes take once only without a kind. Such a message reaches a user's devices too.
    Frame frame = (keep || once ? to.conversationFrame("send") : to.frame("send")).putAll(fields);
    String ack = fields.has("ack") ? fields.getString("ack") : shared.ack.name();
    frame.put("ack", keep || ack.equalsIgnoreCase("none") ? "" : ack.toLowerCase(Locale.ROOT));
    Call call = new Call(payload.addTo(frame));
    if (keep || to.getKind() != Recipient.Kind.CLIENT && to.getKind() != Recipient.Kind.USER) {
      frame.put("once", false); // nodes repeat no other live messages
    }
    return call.within(timeoutMillis == 0 ? shared.timeoutMillis : timeoutMillis);
  }

  Call request(Recipient to, Payload payload, Shared shared) {
    if (fields.getBoolean("keep")) {
      throw new IllegalArgumentException("a request cannot be stored");
    }
    warnOfAck("a request, which waits for its answer");
    Call call = ack(Ack.OWNER).call(to, payload, shared);
    call.frame.put("request", to.getKind() == Recipient.Kind.CLIENT);
    call.wantsAnswer = true;
    return call;
  }

  private void warnOfAck(String what) {
    if (fields.has("ack") && !fields.getString("ack").equals("owner")) {
      warnOnce("ack has no effect on " + what);
    }
  }

  private static void warnOnce(String text) {
    if (warned.add(text)) {
      Logger.getLogger("imroute").warning(text);
    }
  }
}
