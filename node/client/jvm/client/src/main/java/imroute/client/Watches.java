package imroute.client;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import okio.Utf8;
import org.jspecify.annotations.Nullable;

/** The ids and groups that a session watches. Any number of watchers share each. */
final class Watches {
  private static final int MAX_IDS = 64;
  private static final int MAX_BYTES = 3000;

  private final Session session;
  private final Map<String, WatchedId> ids = new HashMap<>();
  private final Map<String, WatchedGroup> groups = new HashMap<>();

  /** One callback of the application. */
  static final class Watcher<T> {
    private final Consumer<T> callback;
    volatile boolean closed;

    Watcher(Consumer<T> callback) {
      this.callback = Objects.requireNonNull(callback, "callback");
    }
  }

  private class Watched<T> {
    final List<Watcher<T>> watchers = new ArrayList<>();
    @Nullable T state;

    void add(Watcher<T> watcher) {
      watchers.add(watcher);
      if (state != null) {
        tell(watcher, state);
      }
    }

    void set(T next) {
      state = next;
      for (Watcher<T> watcher : watchers) {
        tell(watcher, next);
      }
    }

    private void tell(Watcher<T> watcher, T value) {
      session.receiver.tell(listener -> {
        if (!watcher.closed) {
          watcher.callback.accept(value);
        }
      });
    }
  }

  private final class WatchedId extends Watched<Presence> {
    long epoch;
  }

  private final class WatchedGroup extends Watched<Set<String>> {
    final Set<String> members = new TreeSet<>();
  }

  Watches(Session session) {
    this.session = session;
  }

  /** Adds a watcher, and returns the frames that ask for its ids. */
  List<Frame> add(Set<String> wanted, Watcher<Presence> watcher) {
    for (String id : wanted) {
      ids.computeIfAbsent(id, any -> new WatchedId()).add(watcher);
    }
    return frames("watch", wanted);
  }

  void remove(Set<String> wanted, Watcher<Presence> watcher) {
    watcher.closed = true;
    Set<String> unused = new TreeSet<>();
    for (String id : wanted) {
      WatchedId watched = ids.get(id);
      if (watched != null && watched.watchers.remove(watcher) && watched.watchers.isEmpty()) {
        ids.remove(id);
        unused.add(id);
      }
    }
    for (Frame unwatch : frames("unwatch", unused)) {
      session.calls.start(new Call(unwatch).forThisLogin());
    }
  }

  Frame add(String group, Watcher<Set<String>> watcher) {
    groups.computeIfAbsent(group, any -> new WatchedGroup()).add(watcher);
    return Recipient.group(group).frame("watch");
  }

  void remove(String group, Watcher<Set<String>> watcher) {
    watcher.closed = true;
    WatchedGroup watched = groups.get(group);
    if (watched != null && watched.watchers.remove(watcher) && watched.watchers.isEmpty()) {
      groups.remove(group);
      session.calls.start(new Call(Recipient.group(group).frame("unwatch")).forThisLogin());
    }
  }

  private static List<Frame> frames(String type, Set<String> all) {
    List<Frame> frames = new ArrayList<>();
    List<String> batch = new ArrayList<>();
    long bytes = 0;
    for (String id : all) {
      if (!batch.isEmpty() && (batch.size() == MAX_IDS || bytes + Utf8.size(id) > MAX_BYTES)) {
        frames.add(new Frame(type).put("ids", batch));
        batch.clear();
        bytes = 0;
      }
      batch.add(id);
      bytes += Utf8.size(id);
    }
    if (!batch.isEmpty()) {
      frames.add(new Frame(type).put("ids", batch));
    }
    return frames;
  }

  void restore() {
    for (Frame watch : frames("watch", ids.keySet())) {
      watchAgain(watch);
    }
    for (String group : groups.keySet()) {
      watchAgain(Recipient.group(group).frame("watch"));
    }
  }

  private void watchAgain(Frame watch) {
    Call call = new Call(watch).forThisLogin();
    call.onFailure =
        why -> {
          List<String> named = watch.getStrings("ids");
          if (session.channel() == null) {
            return;
          }
          if (named.size() <= 1) {
            session.shared.loop.report(why);
            return;
          }
          for (String id : named) { // one forbidden id must not end the others
            watchAgain(new Frame("watch").put("ids", Collections.singleton(id)));
          }
        };
    session.calls.start(call);
  }

  void receive(Frame frame) {
    if (frame.type().equals("presence")) {
      presence(frame);
    } else {
      members(frame);
    }
  }

  private void presence(Frame frame) {
    WatchedId watched = ids.get(frame.getString("client"));
    if (watched == null) {
      return;
    }
    Presence next = new Presence(frame);
    Presence last = watched.state;
    long epoch = frame.getLong("epoch");
    if (last != null && epoch != 0 && !frame.has("first")) {
      boolean revives = epoch == watched.epoch && next.isOnline() && !last.isOnline();
      if (revives || Unsigned.above(watched.epoch, epoch)) {
        return; // from a node that lags behind
      }
    }
    watched.epoch = epoch;
    if (last == null
        || last.isOnline() != next.isOnline()
        || last.getLastSeen() != next.getLastSeen()) {
      watched.set(next);
    }
  }

  private void members(Frame frame) {
    WatchedGroup watched = groups.get(frame.getString("to"));
    if (watched == null) {
      return;
    }
    if (frame.getLong("seq") == 1 || frame.has("code")) {
      watched.members.clear();
    }
    watched.members.addAll(frame.getStrings("ids"));
    for (String user : frame.getStrings("left")) {
      watched.members.remove(user);
    }
    if (!frame.has("count") && !watched.members.equals(watched.state)) {
      watched.set(Collections.unmodifiableSet(new TreeSet<>(watched.members)));
    }
    if (frame.has("code")) {
      groups.remove(frame.getString("to"));
      session.shared.loop.report(new ImrouteException(frame));
    }
  }
}
