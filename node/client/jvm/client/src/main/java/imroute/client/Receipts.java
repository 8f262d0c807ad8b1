package imroute.client;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Confirms the direct messages of one link as soon as they are read, so that their senders get
 * {@code delivered}. The loop owns it.
 *
 * <p>A receipt covers all earlier messages of its login. So only the last one of each login is
 * written, after the frames that already wait in the loop.
 */
final class Receipts {
  private final Loop loop;
  private Map<Channel, Frame> lastRead = new LinkedHashMap<>();

  Receipts(Loop loop) {
    this.loop = loop;
  }

  static boolean isNeededFor(Frame frame) {
    return frame.type().equals("deliver")
        && frame.getString("ack").equals("owner")
        && Delivery.audienceOf(frame) == null;
  }

  void add(Channel from, Frame deliver) {
    if (lastRead.isEmpty()) {
      loop.post(this::flush);
    }
    lastRead.put(from, deliver);
  }

  /** Returns whether a message is for the listener, and neither an answer nor for a service. */
  static boolean isForListener(Frame deliver) {
    return !deliver.has("re") && !deliver.getString("kind").equals("service");
  }

  /** Tells the node that nobody gets this message, so that no later receipt confirms it. */
  void refuse(Channel from, Frame deliver) {
    flush();
    from.write(Delivery.ackOf(deliver).putInt("code", Code.REFUSED.getNumber()));
  }

  void flush() {
    Map<Channel, Frame> due = lastRead;
    lastRead = new LinkedHashMap<>(); // clear() takes as long as the map once was
    due.forEach((channel, deliver) -> channel.write(Delivery.ackOf(deliver)));
  }
}
