package imroute.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The messages that the user has written, until their conversations have them.
 *
 * <p>An entry is saved before it is shown or sent, and is removed from the storage only after its
 * result. It is sent under its key, so sending it again after a restart stores no second copy. Each
 * conversation has one entry under way, because the store keeps no order among keys.
 */
final class Outbox {
  private static final long MAX_WEIGHT = 8 << 20; // of one conversation
  private static final long MAX_TOTAL_WEIGHT = 64 << 20;

  /** The slowest line on which a large message should still leave within one attempt. */
  private static final int BYTES_PER_MILLISECOND = 4;

  private final Session session;
  private final Loop loop;
  private final Records records;

  /** Guarded by itself. */
  private final Map<Recipient, Long> weights = new HashMap<>();

  // Owned by the loop.
  private final Map<Recipient, List<Entry>> entries = new HashMap<>();
  private final Set<Recipient> sending = new HashSet<>();
  Consumer<Recipient> onChange = this::dropStored;

  private static final class Entry {
    final Recipient to;
    final String key;
    final String text;
    long order;

    /** The owner that its record names. */
    String owner = "";

    /** Whether this client has made it before its first login, and so for whoever logs in. */
    boolean awaitsOwner;

    @Nullable Call attempt;
    @Nullable ImrouteException error;
    boolean failed;
    boolean mayBeStored;
    boolean removed;
    int failures;

    /** Its number in the conversation, once it is stored. */
    long seq;

    Entry(Recipient to, String key, String text) {
      this.to = to;
      this.key = key;
      this.text = text;
    }

    int weight() {
      return 256 + text.length();
    }

    Outgoing show(@Nullable ImrouteException obstacle) {
      return new Outgoing(to, key, text, failed, error, failed || removed ? null : obstacle);
    }

    String storageKey() {
      return Records.OUTBOX + Long.toHexString(Hashes.ofKey(key));
    }
  }

  Outbox(Session session, Records records) {
    this.session = session;
    this.loop = session.shared.loop;
    this.records = records;
  }

  /** Takes the account's saved entries. It sends none of them. */
  void restore() {
    for (Frame saved : records.take(Records.OUTBOX).values()) {
      Entry entry = decode(saved);
      addWeight(entry.to, entry.weight());
      entries.computeIfAbsent(entry.to, to -> new ArrayList<>()).add(entry);
    }
    for (List<Entry> queue : entries.values()) {
      Collections.sort(queue, (a, b) -> Long.compare(a.order, b.order));
    }
    new ArrayList<>(entries.keySet()).forEach(onChange);
  }

  /** Runs at each welcome, before anything is sent. */
  void checkOwners() {
    for (Recipient to : new ArrayList<>(entries.keySet())) {
      of(to).forEach(this::checkOwner);
    }
  }

  /** Names the account in the entry's record, or leaves the record to its own account. */
  private void checkOwner(Entry entry) {
    if (!entry.awaitsOwner && !records.owns(entry.owner)) {
      withdraw(entry);
      unlist(entry);
    } else if (!entry.removed && !entry.owner.equals(records.owner())) {
      entry.owner = records.owner();
      saveLater(entry);
    }
    entry.awaitsOwner = false;
  }

  private static Entry decode(Frame saved) {
    Entry entry =
        new Entry(Recipient.of(saved), saved.getString("key"), saved.getString("payload"));
    entry.order = saved.getLong("order");
    entry.owner = saved.getString("owner");
    entry.failed = saved.has("code");
    entry.error = entry.failed ? new ImrouteException(saved) : null;
    entry.mayBeStored = !entry.failed || saved.code() == Code.UNKNOWN;
    return entry;
  }

  private static Frame encode(Entry entry) {
    Frame saved = entry.to.frame("send").put("key", entry.key).put("payload", entry.text);
    ImrouteException failure = entry.failed ? entry.error : null;
    if (failure != null) {
      saved.putInt("code", failure.getNumber());
    }
    return saved.putLong("order", entry.order).put("owner", entry.owner);
  }

  private void saveLater(Entry entry) {
    records.putLater(entry.storageKey(), encode(entry));
  }

  /** Any thread may call this. {@code whenAdded} runs in the loop. */
  CompletableFuture<String> enqueue(Recipient to, String text, Runnable whenAdded) {
    Entry entry = new Entry(to, Long.toHexString(Shared.random()), text);
    CompletableFuture<String> future = new CompletableFuture<>();
    entry.awaitsOwner = session.epoch() == 0;
    records.disk.execute(() -> {
      ImrouteException refusal = admit(entry);
      if (refusal != null) {
        loop.report(refusal); // few applications wait for the future
        loop.fail(future, refusal);
        return;
      }
      loop.post(() -> {
        whenAdded.run();
        add(entry);
      });
      loop.complete(future, entry.key);
    });
    return future;
  }

  private @Nullable ImrouteException admit(Entry entry) {
    if (session.endedBy() != null) {
      return session.endedBy();
    }
    if (!fits(entry)) {
      return new ImrouteException(Code.OVERLOADED, "the outbox is full");
    }
    try {
      entry.order = records.nextOrder();
      entry.owner = records.owner();
      records.putOrEvictViews(entry.storageKey(), encode(entry));
    } catch (Throwable e) {
      return Records.failure(e);
    }
    addWeight(entry.to, entry.weight());
    return null;
  }

  private boolean fits(Entry entry) {
    synchronized (weights) {
      long total = entry.weight();
      for (long weight : weights.values()) {
        total += weight;
      }
      return total <= MAX_TOTAL_WEIGHT
          && weights.getOrDefault(entry.to, 0L) + entry.weight() <= MAX_WEIGHT;
    }
  }

  private void addWeight(Recipient to, long change) {
    synchronized (weights) {
      if (weights.merge(to, change, Long::sum) == 0) {
        weights.remove(to);
      }
    }
  }

  private List<Entry> of(Recipient to) {
    List<Entry> queue = entries.get(to);
    return queue == null ? new ArrayList<>() : new ArrayList<>(queue);
  }

  private void add(Entry entry) {
    entries.computeIfAbsent(entry.to, to -> new ArrayList<>()).add(entry);
    if (session.epoch() != 0) {
      checkOwner(entry);
    }
    proceed(entry.to);
  }

  private void unlist(Entry entry) {
    List<Entry> queue = entries.get(entry.to);
    if (queue != null && queue.remove(entry) && queue.isEmpty()) {
      entries.remove(entry.to);
    }
  }

  /** Stops sending an entry, also the repeat of an attempt whose connection was lost. */
  private void withdraw(Entry entry) {
    if (!entry.removed) {
      entry.removed = true;
      addWeight(entry.to, -entry.weight());
    }
    if (entry.attempt != null && entry.attempt.future != null) {
      entry.attempt.future.cancel(false);
    }
  }

  /** Takes an entry out of the storage. It is not sent any more. */
  private void unsave(Entry entry) {
    if (!entry.removed) {
      withdraw(entry);
      records.removeLater(entry.storageKey());
    }
  }

  void retry(Recipient to, String key) {
    for (Entry entry : of(to)) {
      if (entry.key.equals(key) && entry.failed) {
        entry.failed = false;
        entry.error = null;
        entry.order = records.nextOrder();
        saveLater(entry);
        unlist(entry);
        add(entry);
      }
    }
  }

  void discard(Recipient to, String key) {
    for (Entry entry : of(to)) {
      if (entry.key.equals(key)) {
        unsave(entry);
        unlist(entry);
        proceed(to);
      }
    }
  }

  void cancel(Recipient to, String key, CompletableFuture<Boolean> future) {
    for (Entry entry : of(to)) {
      if (entry.key.equals(key) && !entry.removed) {
        Call call = entry.attempt;
        boolean inDoubt =
            entry.mayBeStored || (call != null && (call.channel != null || call.inDoubt));
        withdraw(entry);
        unlist(entry);
        proceed(to);
        records.disk.execute(() -> remove(entry, future, !inDoubt));
        return;
      }
    }
    loop.complete(future, false);
  }

  private void remove(Entry entry, CompletableFuture<Boolean> future, boolean outcome) {
    try {
      records.remove(entry.storageKey());
      loop.complete(future, outcome);
    } catch (Throwable e) {
      loop.report(Records.failure(e));
      loop.fail(future, Records.failure(e));
    }
  }

  boolean hasPending() {
    for (Recipient to : entries.keySet()) {
      if (firstPending(to) != null) {
        return true;
      }
    }
    return false;
  }

  private @Nullable Entry firstPending(Recipient to) {
    for (Entry entry : entries.getOrDefault(to, Collections.emptyList())) {
      if (!entry.failed && !entry.removed) {
        return entry;
      }
    }
    return null;
  }

  void connected() {
    new ArrayList<>(entries.keySet()).forEach(this::proceed);
  }

  /** Sends only over a connection, so that waiting messages keep no phone awake. */
  private void proceed(Recipient to) {
    Entry entry = firstPending(to);
    if (entry != null && session.channel() != null && sending.add(to)) {
      send(entry);
    }
    onChange.accept(to);
  }

  private void send(Entry entry) {
    Call call =
        SendOptions.stored()
            .key(entry.key)
            .timeoutMillis(session.shared.timeoutMillis + entry.weight() / BYTES_PER_MILLISECOND)
            .call(entry.to, Payload.of(entry.text), session.shared);
    call.future = new CompletableFuture<>();
    entry.attempt = call;
    call.onResult =
        result -> {
          entry.seq = result.getLong("seq");
          unsave(entry);
          if (entry.seq == 0) { // a server's job is in no conversation
            unlist(entry);
          }
          sendNext(entry.to);
        };
    call.onFailure = why -> failed(entry, why);
    session.calls.start(call);
  }

  private void sendNext(Recipient to) {
    sending.remove(to);
    loop.post(() -> proceed(to)); // not at once, because a call may fail before it returns
  }

  private void failed(Entry entry, ImrouteException why) {
    if (session.endedBy() != null) {
      return; // the next start of the app sends it
    }
    entry.attempt = null;
    entry.mayBeStored |= why.isOutcomeUnknown();
    entry.error = why;
    if (why.getRetryClass() != RetryClass.FINAL) {
      long pause = Math.max(why.getRetryAfterMillis(), Shared.pause(entry.failures++));
      loop.after(pause, () -> sendNext(entry.to));
      onChange.accept(entry.to);
      return;
    }
    if (why.getCode() == Code.GONE) { // it was stored, and has been deleted since
      unsave(entry);
      unlist(entry);
    } else if (!entry.removed) {
      ImrouteException failure =
          entry.mayBeStored
              ? new ImrouteException(Code.UNKNOWN, "a retry got " + why.getMessage(), why)
              : why;
      entry.error = failure;
      entry.failed = true;
      saveLater(entry);
    }
    sendNext(entry.to);
  }

  private @Nullable ImrouteException obstacle(Recipient to) {
    if (session.channel() == null) {
      return new ImrouteException(
          Code.OFFLINE, "the client has no connection", session.shared.outage);
    }
    Entry first = firstPending(to);
    return first == null ? null : first.error;
  }

  /** Forgets the stored entries of a conversation that nobody shows. */
  void dropStored(Recipient to) {
    List<Entry> queue = entries.get(to);
    if (queue != null && queue.removeIf(entry -> entry.removed) && queue.isEmpty()) {
      entries.remove(to);
    }
  }

  /**
   * Returns the entries to show beside these messages, and forgets those that are among them. A
   * stored entry stays while the thread is behind, so that it is never in neither list.
   */
  List<Outgoing> beside(Recipient to, List<Message> messages, boolean isBehind) {
    List<Entry> queue = of(to);
    Set<Long> own = new HashSet<>();
    for (int i = 0; !queue.isEmpty() && i < messages.size(); i++) {
      if (messages.get(i).isMine()) {
        own.add(messages.get(i).instance());
      }
    }
    long last = messages.isEmpty() ? 0 : messages.get(messages.size() - 1).getSeq();
    List<Outgoing> shown = new ArrayList<>();
    ImrouteException obstacle = queue.isEmpty() ? null : obstacle(to);
    for (Entry entry : queue) {
      boolean isPassed = entry.seq != 0 && !(isBehind && Unsigned.above(entry.seq, last));
      if (isPassed || (!own.isEmpty() && own.contains(session.instanceOfKey(entry.key)))) {
        if (!entry.removed) {
          loop.post(() -> onChange.accept(to)); // the inbox still has it as unsent
        }
        unsave(entry);
        unlist(entry);
      } else {
        shown.add(entry.show(obstacle));
      }
    }
    return Collections.unmodifiableList(shown);
  }

  /** Returns the entries of all conversations that are not stored, the oldest first. */
  List<Outgoing> unsent() {
    Map<Long, Outgoing> byOrder = new TreeMap<>();
    entries.forEach((to, queue) -> {
      ImrouteException obstacle = obstacle(to);
      for (Entry entry : queue) {
        if (!entry.removed) {
          byOrder.put(entry.order, entry.show(obstacle));
        }
      }
    });
    return Collections.unmodifiableList(new ArrayList<>(byOrder.values()));
  }
}
