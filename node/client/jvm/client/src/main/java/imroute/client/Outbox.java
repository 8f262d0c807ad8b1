package imroute.client;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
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
  private static final String PREFIX = "outbox-";
  private static final long MAX_WEIGHT = 8 << 20;

  /** The slowest line on which a large message should still leave within one attempt. */
  private static final int BYTES_PER_MILLISECOND = 4;

  private final Session session;
  private final Loop loop;
  private final @Nullable Storage storage;
  private final AtomicLong weight = new AtomicLong();

  /** Runs all uses of the storage, in order. It owns {@code lastOrder}. */
  private final Serial disk;

  private long lastOrder;

  // Owned by the loop.
  private final Map<Recipient, List<Entry>> entries = new HashMap<>();
  private final Set<Recipient> sending = new HashSet<>();
  Consumer<Recipient> onChange = this::dropStored;

  private static final class Entry {
    final Recipient to;
    final String key;
    final String text;
    long order;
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
      return 512 + text.length();
    }

    String storageKey() {
      return PREFIX + Long.toHexString(Hashes.ofKey(key));
    }
  }

  Outbox(Session session, @Nullable Storage storage) {
    this.session = session;
    this.loop = session.shared.loop;
    this.storage = storage;
    this.disk = new Serial(loop, loop.workers);
  }

  /** Reads the storage before any other use. The loop gets the saved position, or the error. */
  void load(Consumer<Long> onLoaded, Consumer<ImrouteException> onFailure) {
    disk.execute(
        () -> {
          try {
            Map<String, String> values = storage == null ? Collections.emptyMap() : storage.load();
            String position = values.get(Sync.POSITION_KEY);
            long at = position == null ? 0 : Unsigned.parse(position);
            List<Entry> saved = decodeAll(values);
            loop.post(
                () -> {
                  saved.forEach(this::add);
                  onLoaded.accept(at);
                });
          } catch (Throwable e) {
            loop.post(() -> onFailure.accept(storageFailed(e)));
          }
        });
  }

  private static ImrouteException storageFailed(Throwable cause) {
    return new ImrouteException(Code.INTERNAL, "the storage failed: " + cause, cause);
  }

  private List<Entry> decodeAll(Map<String, String> values) {
    List<Entry> saved = new ArrayList<>();
    for (Map.Entry<String, String> value : values.entrySet()) {
      try {
        if (value.getKey().startsWith(PREFIX)) {
          saved.add(decode(Frame.parse(value.getValue())));
        }
      } catch (IOException | IllegalArgumentException e) {
        loop.report(storageFailed(new IOException(value.getKey() + " is damaged", e)));
      }
    }
    Collections.sort(saved, (a, b) -> Long.compare(a.order, b.order));
    for (Entry entry : saved) {
      lastOrder = entry.order;
      weight.addAndGet(entry.weight());
    }
    return saved;
  }

  private static Entry decode(Frame saved) {
    Entry entry =
        new Entry(Recipient.of(saved), saved.getString("key"), saved.getString("payload"));
    entry.order = saved.getLong("order");
    entry.failed = saved.has("code");
    entry.error = entry.failed ? new ImrouteException(saved) : null;
    entry.mayBeStored = !entry.failed || saved.code() == Code.UNKNOWN;
    return entry;
  }

  /** Runs in the disk's queue. An entry that has failed keeps its place, and others go last. */
  private void save(Entry entry, @Nullable ImrouteException failure) throws IOException {
    entry.order = failure == null ? ++lastOrder : entry.order;
    Frame saved = entry.to.frame("send").put("key", entry.key).put("payload", entry.text);
    if (failure != null) {
      saved.putInt("code", failure.getNumber()).put("reason", failure.getCode().getReason());
    }
    if (storage != null) {
      storage.put(entry.storageKey(), saved.putLong("order", entry.order).toJson());
    }
  }

  private interface Write {
    void run() throws IOException;
  }

  private void later(Write write) {
    disk.execute(
        () -> {
          try {
            write.run();
          } catch (IOException e) {
            loop.report(storageFailed(e));
          }
        });
  }

  /** Any thread may call this. {@code whenAdded} runs in the loop. */
  CompletableFuture<String> enqueue(Recipient to, String text, Runnable whenAdded) {
    Entry entry = new Entry(to, Long.toHexString(Shared.random()), text);
    CompletableFuture<String> future = new CompletableFuture<>();
    disk.execute(
        () -> {
          ImrouteException refusal = admit(entry);
          if (refusal != null) {
            loop.report(refusal); // few applications wait for the future
            loop.fail(future, refusal);
            return;
          }
          loop.post(
              () -> {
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
    if (weight.get() + entry.weight() > MAX_WEIGHT) {
      return new ImrouteException(Code.OVERLOADED, "the outbox is full");
    }
    try {
      save(entry, null);
    } catch (Throwable e) {
      return storageFailed(e);
    }
    weight.addAndGet(entry.weight());
    return null;
  }

  private List<Entry> of(Recipient to) {
    List<Entry> queue = entries.get(to);
    return queue == null ? new ArrayList<>() : new ArrayList<>(queue);
  }

  private void add(Entry entry) {
    entries.computeIfAbsent(entry.to, to -> new ArrayList<>()).add(entry);
    proceed(entry.to);
  }

  private void unlist(Entry entry) {
    List<Entry> queue = entries.get(entry.to);
    if (queue != null && queue.remove(entry) && queue.isEmpty()) {
      entries.remove(entry.to);
    }
  }

  /** Takes an entry out of the storage. It is not sent any more. */
  private void unsave(Entry entry) {
    if (!entry.removed) {
      entry.removed = true;
      weight.addAndGet(-entry.weight());
      later(
          () -> {
            if (storage != null) {
              storage.remove(entry.storageKey());
            }
          });
    }
  }

  void retry(Recipient to, String key) {
    for (Entry entry : of(to)) {
      if (entry.key.equals(key) && entry.failed) {
        entry.failed = false;
        entry.error = null;
        later(() -> save(entry, null));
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
    call.onResult =
        result -> {
          entry.seq = result.getLong("seq");
          unsave(entry);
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
              ? new ImrouteException(Code.UNKNOWN, "a repeat got " + why.getMessage(), why)
              : why;
      entry.error = failure;
      entry.failed = true;
      later(() -> save(entry, failure));
    }
    sendNext(entry.to);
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
    for (Entry entry : queue) {
      boolean isPassed = entry.seq != 0 && !(isBehind && Unsigned.above(entry.seq, last));
      if (isPassed || (!own.isEmpty() && own.contains(session.instanceOfKey(entry.key)))) {
        unsave(entry);
        unlist(entry);
      } else {
        shown.add(new Outgoing(entry.key, entry.text, entry.failed, entry.error));
      }
    }
    return Collections.unmodifiableList(shown);
  }
}
