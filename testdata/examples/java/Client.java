import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.net.URI;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;

/**
 * A small imroute client. It speaks the JSON form of docs/reference/protocol.md, and stays logged in while
 * one thread is in {@link #run}. Any other threads may send, join and leave.
 */
final class Client {
  /** The cluster has ended this client permanently. */
  static final class EndedException extends Exception {
    private static final long serialVersionUID = 1;

    EndedException(Frame kick) {
      super(kick.text("reason") + ": " + kick.text("text"));
    }
  }

  /** A frame that waits for its result. */
  private static final class Request {
    final Frame frame;
    final long began = System.nanoTime();
    final CompletableFuture<Frame> result = new CompletableFuture<>();
    int attempts;

    Request(Frame frame) {
      this.frame = frame;
    }
  }

  // After a kick with one of these codes, another login makes no sense.
  private static final Set<Integer> FINAL_KICKS =
      Set.of(8, 10, 15, 100, 101, 103, 107, 110, 112, 114, 205);
  private static final int REMEMBERED = 1024; // senders, and ids of each sender
  private static final long REQUEST_MS = 60_000;
  private static final long STABLE_MS = 10_000;

  private final List<URI> urls;
  private final String clientId;
  private final Callable<String> token;
  private final Consumer<Frame> onFrame;
  private final Random random = new SecureRandom();
  private final String instance = Long.toUnsignedString(random.nextLong() | 1);
  private final Set<String> groups = ConcurrentHashMap.newKeySet();
  private volatile List<URI> learnedUrls = List.of();

  // Owned by the thread that logs in.
  private long attempt;
  private int recentLogins;

  // Owned by the thread in run.
  private final Position position;
  private final Map<String, Set<String>> seen = new LinkedHashMap<>(16, 0.75f, true);
  private final Map<String, Frame> resuming = new HashMap<>(); // this connection's joins and sync
  private Future<Connection> move; // the login after a goaway

  // Changed under this object's lock, so that frames leave in the order of their ids.
  private final Map<String, Request> requests = new LinkedHashMap<>();
  private volatile Connection connection;
  private long lastId;

  /**
   * token is called for each login. onFrame gets each welcome and kick, each new message and each
   * other change. When it returns, the message is acknowledged and the position is saved. It must
   * not wait for a result.
   */
  Client(
      List<URI> urls,
      String clientId,
      Callable<String> token,
      Position position,
      Consumer<Frame> onFrame) {
    this.urls = List.copyOf(urls);
    this.clientId = clientId;
    this.token = token;
    this.position = position;
    this.onFrame = onFrame;
  }

  /** Sends a message and returns its result. With keep, the cluster stores the message. */
  Frame send(String kind, String to, String text, boolean keep) {
    String ack = kind.equals("client") ? "client" : "owner";
    Frame send = Frame.of("send").with("kind", kind).with("to", to).with("payload", text);
    return request(send.with("ack", ack).with("keep", keep));
  }

  /** Joins a group. With keep, the user stays a member while away. */
  Frame join(String group, boolean keep) {
    Frame result = request(Frame.of("join").with("to", group).with("keep", keep));
    if (result.code() == Frame.JOINED && !keep) {
      groups.add(group);
    }
    return result;
  }

  Frame leave(String group, boolean keep) {
    groups.remove(group);
    return request(Frame.of("leave").with("to", group).with("keep", keep));
  }

  /** Logs in and receives until interrupted. Throws EndedException after a final kick. */
  void run() throws Exception {
    ExecutorService mover = Executors.newSingleThreadExecutor();
    try {
      while (true) {
        Connection current = move != null ? move.get() : logIn();
        move = null;
        onFrame.accept(current.welcome());
        resume(current);
        Frame kick = receive(current, mover);
        synchronized (this) {
          connection = null;
        }
        current.close();
        if (move == null || kick.code() != Frame.SUPERSEDED) {
          kicked(kick, current.url);
        }
      }
    } catch (ExecutionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    } finally {
      mover.shutdownNow();
      if (connection != null) {
        connection.write(Frame.of("bye"));
        connection.close();
      }
    }
  }

  private Frame request(Frame frame) {
    Request request;
    synchronized (this) {
      request = new Request(frame.with("id", Long.toString(++lastId)));
      requests.put(request.frame.text("id"), request);
      write(request);
    }
    Frame late = Frame.of("result").withCode(Frame.TIMEOUT, "timeout");
    Frame result = request.result.completeOnTimeout(late, REQUEST_MS, MILLISECONDS).join();
    synchronized (this) {
      requests.remove(request.frame.text("id"));
    }
    return result;
  }

  private synchronized void write(Request request) {
    if (connection == null || request.result.isDone()) {
      return;
    }
    Frame frame = request.frame;
    if (frame.is("send")) {
      frame = frame.with("timeout_ms", Math.max(1, REQUEST_MS - millisSince(request.began)));
    }
    request.attempts++;
    connection.write(frame);
  }

  /** Tries all addresses until one works. Those given come first: they may be a balancer's. */
  private Connection logIn() throws Exception {
    while (true) {
      var round = new ArrayList<>(urls);
      Collections.shuffle(round);
      round.addAll(learnedUrls);
      for (URI url : round) {
        Thread.sleep(random.nextInt(50 << Math.min(recentLogins++, 6)));
        Frame login = loginFrame();
        var next = new Connection(url);
        Frame answer = next.logIn(login);
        if (answer.is("welcome")) {
          learn(answer, url);
          return next;
        }
        next.close();
        kicked(answer, url);
      }
    }
  }

  private Frame loginFrame() throws Exception {
    Frame login =
        Frame.of("login")
            .with("version", 1)
            .with("client", clientId)
            .with("instance", instance)
            .with("attempt", Long.toString(++attempt))
            .with("token", token.call())
            .with("keep", true);
    Connection leaving = connection; // its node has sent goaway, and is to refuse this login
    return leaving == null ? login : login.with("node", leaving.welcome().text("node"));
  }

  private void kicked(Frame kick, URI url) throws EndedException, InterruptedException {
    if (FINAL_KICKS.contains(kick.code())) {
      throw new EndedException(kick);
    }
    if (connection == null) {
      onFrame.accept(kick);
    }
    learn(kick, url);
    Thread.sleep(kick.number("retry_ms"));
  }

  /** Notes the addresses of other nodes, which the node at url has named. */
  private void learn(Frame frame, URI url) {
    String scheme = url.getScheme() + "://";
    List<URI> usable =
        frame.texts("addrs").stream()
            .map(addr -> addr.contains("://") ? addr : scheme + addr + url.getRawPath())
            // A token that went over TLS must not go out in plain text next time.
            .filter(other -> other.startsWith("wss://") || other.startsWith(scheme))
            .map(URI::create)
            .toList();
    if (!usable.isEmpty()) {
      learnedUrls = usable;
    }
  }

  /** Restores on a new connection what the former one had: joins, sync, then the repeats. */
  private synchronized void resume(Connection next) {
    connection = next;
    var frames = new ArrayList<Frame>();
    groups.forEach(group -> frames.add(Frame.of("join").with("to", group)));
    frames.add(position.sync());
    resuming.clear();
    for (Frame frame : frames) {
      String id = Long.toString(++lastId);
      resuming.put(id, frame);
      next.write(frame.with("id", id));
    }
    requests.values().forEach(this::write);
  }

  /** Reads a connection to its end, also during a move. Returns the kick. */
  private Frame receive(Connection current, ExecutorService mover)
      throws IOException, InterruptedException {
    long began = System.nanoTime();
    while (true) {
      Frame frame = current.read();
      if (move == null && millisSince(began) > STABLE_MS) {
        recentLogins = 0;
      }
      switch (frame.text("type")) {
        case "kick" -> {
          return frame;
        }
        case "goaway" -> {
          learn(frame, current.url);
          move = move != null ? move : mover.submit(this::logIn);
        }
        case "result" -> onResult(frame);
        case "reset" -> {
          onFrame.accept(frame);
          position.forget();
        }
        case "deliver" -> {
          if (frame.has("at")) {
            onChange(frame);
          } else {
            onMessage(frame, current);
          }
        }
        case "head", "mark", "recall", "leave" -> onChange(frame);
        default -> {} // pong, and the frames of later releases
      }
    }
  }

  private void onResult(Frame result) throws IOException {
    Frame own = resuming.remove(result.text("id"));
    if (own == null) {
      complete(result);
    } else if (own.is("sync") && result.code() == Frame.OK) {
      position.advance(result.number("at"));
    } else if (own.is("join") && result.code() != Frame.JOINED) {
      onChange(result.with("type", "leave").with("to", own.text("to")));
    }
  }

  private synchronized void complete(Frame result) {
    Request request = requests.get(result.text("id"));
    if (request == null) {
      return;
    }
    boolean repeated = request.frame.is("send") && request.attempts > 1;
    boolean arrived = result.code() == Frame.DELIVERED || result.code() == Frame.STORED;
    boolean inDoubt = repeated && !arrived; // the first attempt may have arrived
    request.result.complete(inDoubt ? result.withCode(Frame.UNKNOWN, "unknown") : result);
  }

  private void onMessage(Frame message, Connection current) {
    String sender = message.text("instance");
    String id = message.text("id");
    Set<String> ids = seen.computeIfAbsent(sender, key -> new LinkedHashSet<>());
    if (ids.add(id)) {
      onFrame.accept(message);
    }
    for (Set<String> remembered : List.of(ids, seen.keySet())) {
      if (remembered.size() > REMEMBERED) {
        remembered.remove(remembered.iterator().next());
      }
    }
    if (message.text("ack").equals("client")) { // a repeat too: the first ack may be lost
      current.write(Frame.of("ack").with("instance", sender).with("id", id));
    }
  }

  private void onChange(Frame change) throws IOException {
    long at = change.number("at");
    if (at != 0 && position.covers(at)) {
      return;
    }
    if (change.is("leave") && !change.has("kind")) {
      groups.remove(change.text("to"));
    }
    onFrame.accept(change);
    if (at != 0) {
      position.advance(at);
    }
  }

  private static long millisSince(long nanoTime) {
    return (System.nanoTime() - nanoTime) / 1_000_000;
  }
}
