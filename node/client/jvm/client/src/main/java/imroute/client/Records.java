package imroute.client;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The values of a {@link Storage} that belong to the client's account. Each is a JSON object with a
 * {@code version} and an {@code owner}. Those of other owners are never shown, sent or removed.
 *
 * <p>The owner is {@code USER/TENANT} as a welcome names them, because the token may decide both.
 * Offline, only the builder's user and tenant are known. So a record remembers who has last logged
 * in with these, and the client assumes that owner until its own welcome. Without such a record,
 * the owner is provisional: a star, and the builder's user and tenant. The first login adopts
 * provisional records, and those of version 1, which have no owner.
 */
final class Records {
  static final String OUTBOX = "outbox-";
  static final String MARK = "mark-";
  static final String VIEW = "view-";
  static final String POSITION = "position";

  private static final String LOGIN = "login-";
  private static final int VERSION = 2;
  private static final Frame REMOVED = new Frame();

  /** Runs the uses of the storage in order. Only the position is saved elsewhere. */
  final Serial disk;

  private final Session session;
  private final Loop loop;
  private final @Nullable Storage storage;
  private final String provisional;
  private final AtomicLong lastOrder = new AtomicLong();

  /** The owner of each key in the storage. */
  private final Map<String, String> owners = new ConcurrentHashMap<>();

  /** The latest value for each key that waits for the disk, so that a slow one builds no queue. */
  private final Map<String, Frame> unwritten = new ConcurrentHashMap<>();

  /** Owned by the loop after the load. The records that nobody has taken. */
  private final Map<String, Frame> loaded = new HashMap<>();

  /** Writes share this lock, and erasing has it alone. It guards {@code erased}. */
  private final ReadWriteLock writing = new ReentrantReadWriteLock();

  private boolean erased;
  private volatile String owner;

  /** Owned by the disk's queue. */
  private boolean knowsAllKeys;

  Records(Session session, @Nullable Storage storage) {
    this.session = session;
    this.loop = session.shared.loop;
    this.storage = storage;
    this.disk = new Serial(loop, loop.workers);
    this.provisional = provisionalFor(session.user());
    this.owner = provisional;
  }

  private String provisionalFor(String user) {
    return "*" + user + "/" + session.shared.tenant;
  }

  private String user() {
    return Recipient.userOf(owner.startsWith("*") ? owner.substring(1) : owner);
  }

  String owner() {
    return owner;
  }

  /** Returns whether the records of that owner are this account's. */
  boolean owns(String other) {
    return other.equals(owner)
        || other.isEmpty()
        || other.equals(provisional)
        || other.equals(provisionalFor(user()));
  }

  /** Returns a key that differs for each owner and name. */
  String keyFor(String prefix, String name) {
    return prefix + Long.toHexString(Hashes.ofText(owner + "*" + name));
  }

  private String loginKey() {
    return LOGIN + Long.toHexString(Hashes.ofText(provisional));
  }

  /** Returns a number above the {@code order} of every record. */
  long nextOrder() {
    return lastOrder.incrementAndGet();
  }

  static ImrouteException failure(Throwable cause) {
    return new ImrouteException(Code.INTERNAL, "the storage failed: " + cause, cause);
  }

  /** Reads the storage before any other use. The loop gets the outcome. */
  void load(Runnable onLoaded, Consumer<ImrouteException> onFailure) {
    disk.execute(() -> {
      try {
        if (storage != null) {
          storage.load().forEach(this::decode);
        }
        knowsAllKeys = true;
        owner = owners.getOrDefault(loginKey(), provisional);
        loop.post(() -> session.assume(user(), owner.substring(owner.indexOf('/') + 1)));
        loop.post(onLoaded);
      } catch (Throwable e) {
        loop.post(() -> onFailure.accept(failure(e)));
      }
    });
  }

  private void decode(String key, String value) {
    if (key.equals(POSITION)) { // in version 1, a bare number
      loaded.put(key, new Frame().putLong("at", Unsigned.parse(value)));
      owners.put(key, "");
    } else if (key.matches("(outbox|mark|view|position|login)-[0-9a-f]+")) {
      try {
        Frame record = Frame.parse(value);
        check(key, record);
        lastOrder.set(Math.max(lastOrder.get(), record.getLong("order")));
        loaded.put(key, record);
        owners.put(key, record.getString("owner"));
      } catch (IOException | IllegalArgumentException e) {
        if (key.startsWith(VIEW)) {
          removeLater(key);
        } else {
          loop.report(failure(new IOException(key + " is damaged", e)));
        }
        if (key.startsWith(OUTBOX)) {
          owners.put(key, ""); // nobody can send it, but erasing must remove its text
        }
      }
    }
  }

  private static void check(String key, Frame record) throws IOException {
    boolean isFirst = key.startsWith(OUTBOX) && !record.has("version") && !record.has("owner");
    if (!isFirst && (record.getInt("version") != VERSION || record.getString("owner").isEmpty())) {
      throw new IOException("an unknown version, or no owner");
    }
    for (String number : new String[] {"at", "seq", "code", "retry_ms"}) {
      record.getLong(number); // throws now instead of in the loop
    }
  }

  /** Takes the account from a welcome, and returns whether another one was assumed. */
  boolean welcomed(Frame welcome) {
    String assumed = owner;
    String user =
        Recipient.userOf(welcome.has("client") ? welcome.getString("client") : session.id());
    owner = user + "/" + welcome.getString("tenant");
    if (!owner.equals(owners.get(loginKey()))) {
      putLater(loginKey(), new Frame());
    }
    return !owns(assumed);
  }

  /** Returns the account's loaded records of one kind by their keys, each only once. */
  Map<String, Frame> take(String prefix) {
    Map<String, Frame> taken = new HashMap<>();
    loaded.forEach((key, record) -> {
      if (key.startsWith(prefix) && owns(record.getString("owner")) && has(key)) {
        taken.put(key, record);
      }
    });
    loaded.keySet().removeAll(taken.keySet());
    return taken;
  }

  /** Blocks until the record is saved. */
  void put(String key, Frame record) throws IOException {
    write(key, stamp(record));
  }

  /** Runs in the disk's queue. The storage may be full of views, which can be read again. */
  void putOrEvictViews(String key, Frame record) throws IOException {
    try {
      put(key, record);
    } catch (IOException | RuntimeException e) {
      if (!removeOwn(other -> other.startsWith(VIEW))) {
        throw e;
      }
      put(key, record);
    }
  }

  /** Returns whether the account had such a key. */
  private boolean removeOwn(Predicate<String> keys) throws IOException {
    boolean found = false;
    for (Map.Entry<String, String> saved : owners.entrySet()) {
      if (owns(saved.getValue()) && keys.test(saved.getKey())) {
        remove(saved.getKey());
        found = true;
      }
    }
    return found;
  }

  boolean has(String key) {
    return owners.containsKey(key);
  }

  /** Blocks until the record is gone. */
  void remove(String key) throws IOException {
    write(key, REMOVED);
  }

  void putLater(String key, Frame record) {
    writeLater(key, stamp(record));
  }

  void removeLater(String key) {
    writeLater(key, REMOVED);
  }

  private Frame stamp(Frame record) {
    return new Frame().putInt("version", VERSION).put("owner", owner).putAll(record);
  }

  private void writeLater(String key, Frame record) {
    if (storage != null && unwritten.put(key, record) == null) {
      disk.execute(() -> writeLatest(key));
    }
  }

  private void writeLatest(String key) {
    Frame record = unwritten.remove(key);
    try {
      if (record != null) {
        write(key, record);
      }
    } catch (Throwable e) {
      loop.report(failure(e));
      if (key.startsWith(VIEW) && record != REMOVED && !unwritten.containsKey(key)) {
        removeLater(key); // the former value may have a text that was recalled since
      }
    }
  }

  private void write(String key, Frame record) throws IOException {
    if (storage == null) {
      return;
    }
    writing.readLock().lock();
    try {
      if (record == REMOVED) {
        storage.remove(key);
        owners.remove(key);
      } else if (!erased) {
        owners.put(key, record.getString("owner")); // also a failed write may leave something
        storage.put(key, record.toJson());
      }
    } finally {
      writing.readLock().unlock();
    }
  }

  /** Runs a task in the loop, after the writes that wait. */
  void afterWrites(Runnable task) {
    if (storage == null) {
      task.run();
    } else {
      disk.execute(() -> loop.post(task));
    }
  }

  /** Removes the account's records, and saves no further one. Any thread may call this. */
  CompletableFuture<@Nullable Void> erase() {
    CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
    disk.execute(() -> {
      writing.writeLock().lock();
      erased = true;
      writing.writeLock().unlock();
      try {
        removeOwn(key -> !key.equals(loginKey()));
        if (!knowsAllKeys) {
          throw new IOException("it could not be read at the start");
        }
        remove(loginKey()); // last, so that the next client could finish the job offline
        loop.workers.execute(() -> done.complete(null));
      } catch (Throwable e) {
        loop.report(failure(e));
        loop.fail(done, failure(e));
      }
    });
    return done;
  }
}
