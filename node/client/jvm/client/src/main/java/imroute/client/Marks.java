package imroute.client;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Saves and repeats the read marks of threads until the store has taken or refused them. */
final class Marks {
  private static final long REPEAT_MILLIS = 2000;

  private final Session session;
  private final Records records;
  private final Map<Recipient, Long> pending = new HashMap<>();
  private final Set<Recipient> sending = new HashSet<>();
  private Loop.Timer repeat;

  Marks(Session session, Records records) {
    this.session = session;
    this.records = records;
    this.repeat = session.shared.loop.noTimer;
  }

  /** Returns the seq of the last message that is not being streamed, or 0. */
  static long lastComplete(Iterable<Message> messages) {
    long seq = 0;
    for (Message message : messages) {
      seq = message.isOpen() ? seq : message.getSeq();
    }
    return seq;
  }

  private String keyOf(Recipient with) {
    return records.keyFor(Records.MARK, with.toString());
  }

  void restore() {
    for (Map.Entry<String, Frame> record : records.take(Records.MARK).entrySet()) {
      Recipient with = Recipient.of(record.getValue());
      add(with, record.getValue().getLong("seq"));
      if (!record.getKey().equals(keyOf(with))) {
        records.removeLater(record.getKey());
      }
    }
  }

  /** Remembers a mark. The caller makes the first attempt. */
  void add(Recipient with, long seq) {
    if (Unsigned.above(seq, pending.getOrDefault(with, 0L))) {
      pending.put(with, seq);
      records.putLater(keyOf(with), with.frame("mark").putLong("seq", seq));
      repeatLater();
    }
  }

  /** Takes the outcome of an attempt. */
  void ended(Recipient with, long seq, @Nullable ImrouteException why) {
    Long wanted = pending.get(with);
    if (wanted == null || (why != null && session.endedBy() != null)) {
      return;
    }
    if (Unsigned.above(wanted, seq) || (why != null && why.getRetryClass() != RetryClass.FINAL)) {
      repeatLater();
    } else {
      pending.remove(with);
      records.removeLater(keyOf(with));
    }
  }

  boolean hasPending() {
    return !pending.isEmpty();
  }

  /** Leaves the marks in the storage, for an owner who is not the one that has logged in. */
  void forget() {
    pending.clear();
  }

  void clear() {
    pending.keySet().forEach(with -> records.removeLater(keyOf(with)));
    pending.clear();
  }

  private void repeatLater() {
    if (!repeat.isSet() && session.channel() != null) {
      repeat = session.shared.loop.after(REPEAT_MILLIS, this::sendAll);
    }
  }

  void sendAll() {
    new HashMap<>(pending).forEach(this::send);
  }

  private void send(Recipient with, long seq) {
    if (sending.add(with)) {
      Call call = new Call(Endpoint.about("mark", with, seq)).oneAttempt();
      call.onResult = result -> sending.remove(with); // Sync reports each success
      call.onFailure =
          why -> {
            sending.remove(with);
            ended(with, seq, why);
          };
      session.calls.start(call);
    }
  }
}
