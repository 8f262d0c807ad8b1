package imroute.client;

import java.io.IOException;
import java.util.ArrayDeque;
import okhttp3.HttpUrl;
import okhttp3.OkHttpClient;
import okhttp3.Request;
import okhttp3.Response;
import okhttp3.WebSocket;
import okhttp3.WebSocketListener;
import okio.Buffer;
import okio.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * One WebSocket to a node. It turns messages into frames, sends pings, and notices silence. The
 * loop owns it, except for what its reader does.
 */
final class Link {
  /** The loop calls these. Nothing follows {@link #ended}. */
  interface Events {
    void opened(Link link);

    void received(Link link, Frame frame);

    /** The node has not answered a ping in time. This repeats while the silence lasts. */
    void fellSilent(Link link);

    void ended(Link link, ImrouteException why);
  }

  private static final long TICK_MILLIS = 500;
  private static final long PONG_MILLIS = 2000;
  private static final long URGENT_PONG_MILLIS = 500;

  /** OkHttp closes a WebSocket whose queue would pass 16 MiB, so later frames wait here. */
  private static final long OKHTTP_QUEUE = 1 << 20;

  /** A larger frame is split into several messages, because it may not fit that queue. */
  private static final int MAX_MESSAGE = 8 << 20;

  private static final long MAX_OVERFLOW = 32 << 20;
  private static final int NORMAL_CLOSURE = 1000;

  final HttpUrl url;
  final HostAddresses.Lookup lookup;
  final Receipts receipts;
  final long dialledAt = Loop.now();

  /** The connection's own session. */
  final Channel own;

  /** The number of calls that wait for a result from this node. */
  int awaited;

  String node = "";

  private final Shared shared;
  private final Loop loop;
  private final Events events;
  private final LinkSockets sockets;
  private final WebSocket socket;
  private final ArrayDeque<ByteString> overflow = new ArrayDeque<>();

  /**
   * The messages that precede the overflow: first the remaining parts of a split frame, which no
   * other frame may interrupt, and then the renewals of the lease.
   */
  private final ArrayDeque<ByteString> next = new ArrayDeque<>();

  private long overflowBytes;
  private Loop.Timer ticker;
  private long idleMillis;
  private long sentAt;
  private long busyUntil;

  /** The value of {@code messages} when the oldest unanswered ping was sent, or -1. */
  private long messagesAtPing = -1;

  private long pongDue;
  private long messagesAtWrite;
  private long bytesSinceHeard;

  // Written by the reader, for each message and for each read of the socket.
  private volatile long messages;
  private volatile long heardAt = Loop.now();

  private volatile boolean ended;

  private final long origin = Loop.now() - 1;
  private boolean pingsHaveTime;

  Link(
      Shared shared,
      OkHttpClient http,
      HttpUrl url,
      HostAddresses.Lookup lookup,
      Session session,
      Events events) {
    this.shared = shared;
    this.loop = shared.loop;
    this.url = url;
    this.lookup = lookup;
    this.receipts = new Receipts(loop);
    this.events = events;
    this.ticker = loop.noTimer;
    this.own = new Channel(this, 0, session);
    Request request =
        new Request.Builder()
            .url(url)
            .header("Sec-WebSocket-Protocol", BinaryForm.SUBPROTOCOL)
            .build();
    this.sockets = new LinkSockets(http.socketFactory(), this::heard);
    this.socket =
        http.newBuilder()
            .dns(lookup)
            .socketFactory(sockets)
            .minWebSocketMessageToCompress(Long.MAX_VALUE) // the sockets count the bytes
            .build()
            .newWebSocket(request, new Reader());
  }

  void welcomed(Frame welcome) {
    node = welcome.getString("node");
    idleMillis = welcome.has("idle_ms") ? welcome.getInt("idle_ms") : 30_000;
    ticker = loop.after(0, this::tick);
  }

  /** Returns whether the TCP connection was made, even if it has ended since. */
  boolean hasConnected() {
    return sockets.hasConnected();
  }

  boolean isEnded() {
    return ended;
  }

  boolean isCongested() {
    return overflowBytes > MAX_OVERFLOW;
  }

  long silenceMillis() {
    return shared.incoming.isFull() ? 0 : Loop.now() - heardAt;
  }

  /** Returns whether a pong is overdue. While the reader waits for the application, none is. */
  boolean isSilent() {
    return messagesAtPing == messages
        && Loop.now() >= Math.max(pongDue, busyUntil)
        && !shared.incoming.isFull();
  }

  void write(Frame frame) {
    if (ended) {
      return;
    }
    if (frame.type().equals("bye") || frame.has("handover")) {
      receipts.flush(); // the node takes none after the end of a login
    }
    ByteString bytes;
    try {
      bytes = BinaryForm.encode(frame);
    } catch (IllegalArgumentException e) {
      refuse(frame, String.valueOf(e.getMessage()));
      return;
    }
    sentAt = Loop.now();
    bytesSinceHeard = bytes.size() + (messagesAtWrite == messages ? bytesSinceHeard : 0);
    messagesAtWrite = messages;
    boolean renewsLease = frame.has("sent"); // a burst of messages must not cost the lease
    boolean isDue = renewsLease || (overflow.isEmpty() && socket.queueSize() < OKHTTP_QUEUE);
    if (isDue && next.isEmpty() && bytes.size() <= MAX_MESSAGE) {
      sockets.send(socket, bytes);
      return;
    }
    if (!hasUnsent()) {
      loop.after(2, this::drainOverflow);
    }
    if (renewsLease) {
      next.add(bytes);
    } else {
      overflow.add(bytes);
      overflowBytes += bytes.size();
    }
  }

  private boolean hasUnsent() {
    return !next.isEmpty() || !overflow.isEmpty();
  }

  /** Answers a frame that cannot be encoded as a node answers one with a wrong field. */
  private void refuse(Frame frame, String why) {
    Frame answer =
        frame.has("id")
            ? new Frame("result").putInt("code", Code.BAD_REQUEST.getNumber())
            : new Frame("kick").putInt("code", Code.PROTOCOL_ERROR.getNumber());
    answer.putLong("id", frame.getLong("id")).putInt("slot", frame.getInt("slot")).put("text", why);
    shared.incoming.add(answer.weight());
    loop.post(() -> receive(answer));
  }

  /** Polls, because OkHttp does not report when its queue shrinks. */
  private void drainOverflow() {
    while (hasUnsent() && socket.queueSize() < OKHTTP_QUEUE) {
      if (next.isEmpty()) {
        ByteString frame = overflow.remove();
        overflowBytes -= frame.size();
        for (int at = 0; at < frame.size(); at += MAX_MESSAGE) {
          next.add(frame.substring(at, Math.min(at + MAX_MESSAGE, frame.size())));
        }
      }
      sockets.send(socket, next.remove());
    }
    if (hasUnsent()) {
      loop.after(5, this::drainOverflow);
    }
  }

  /** Returns the field {@code sent} for a frame that leaves now. */
  long sentNow() {
    return Loop.now() - origin;
  }

  /** Lets the node find out how long the logins of slots have been on their way. */
  void addTimeToPings() {
    pingsHaveTime = true;
    ping(new Frame("ping"));
  }

  /** Pings at once, and allows the node only a short time. */
  void checkNow() {
    ping(new Frame("ping"), URGENT_PONG_MILLIS);
    ticker.cancel();
    ticker = loop.after(URGENT_PONG_MILLIS, this::tick);
  }

  void ping(Frame ping) {
    ping(ping, PONG_MILLIS);
  }

  private void ping(Frame ping, long allowedMillis) {
    long before = messages;
    write(pingsHaveTime ? ping.putLong("sent", sentNow()) : ping);
    long due = Loop.now() + allowedMillis + bytesSinceHeard / 32; // a second for 32 KiB
    pongDue = messagesAtPing == before ? Math.min(pongDue, due) : due;
    messagesAtPing = before;
  }

  private void tick() {
    ticker = loop.after(Math.min(TICK_MILLIS, idleMillis / 6 + 1), this::tick);
    long silence = silenceMillis();
    boolean wantsSign = silence >= idleMillis / 3 || (awaited > 0 && silence >= 1000);
    if (silence > idleMillis * 3 / 2 && isSilent()) {
      end(new ImrouteException(Code.CONNECTION_LOST, "the node is silent"));
      return;
    }
    if ((wantsSign && messagesAtPing != messages) || Loop.now() - sentAt >= idleMillis / 3) {
      ping(new Frame("ping"));
    }
    if (isSilent()) {
      events.fellSilent(this);
    }
  }

  /** Says bye, and gives the node a second to close. */
  void bye() {
    write(new Frame("bye"));
    loop.after(shared.byeMillis, () -> end(new ImrouteException(Code.BYE, "")));
  }

  void end(ImrouteException why) {
    if (ended) {
      return;
    }
    ended = true;
    ticker.cancel();
    next.clear();
    overflow.clear();
    socket.cancel();
    shared.incoming.wake();
    events.ended(this, why);
  }

  private void receive(Frame frame) {
    try {
      if (ended) {
        return;
      }
      if (frame.type().equals("pong") && !frame.has("slot") && !frame.has("progress")) {
        busyUntil = Loop.now() + frame.getInt("retry_ms");
      }
      events.received(this, frame);
    } catch (IllegalArgumentException e) {
      end(new ImrouteException(Code.CONNECTION_LOST, "the node sent a wrong frame", e));
    } finally {
      shared.incoming.remove(frame.weight());
    }
  }

  private void heard() {
    heardAt = Loop.now();
    messages++;
  }

  /** Runs on OkHttp's thread. */
  private final class Reader extends WebSocketListener {
    private final Buffer unread = new Buffer();
    private volatile boolean opened;

    @Override
    public void onOpen(WebSocket webSocket, Response response) {
      opened = true;
      if (!BinaryForm.SUBPROTOCOL.equals(response.header("Sec-WebSocket-Protocol"))) {
        fail(DialErrors.ofSubprotocol(url));
        return;
      }
      loop.post(() -> {
        if (!ended) {
          events.opened(Link.this);
        }
      });
    }

    @Override
    public void onMessage(WebSocket webSocket, String text) {
      fail(
          new ImrouteException(
              Code.CONNECTION_LOST,
              "a text message has come: a proxy must forward binary messages as they are"));
    }

    @Override
    public void onMessage(WebSocket webSocket, ByteString bytes) {
      heard();
      sockets.messageDelivered();
      unread.write(bytes);
      try {
        for (Frame frame; (frame = BinaryForm.next(unread)) != null; ) {
          take(frame);
        }
      } catch (IOException | InterruptedException e) {
        fail(new ImrouteException(Code.CONNECTION_LOST, "a frame could not be read", e));
      }
    }

    private void take(Frame frame) throws InterruptedException {
      if (shared.incoming.isFull()) {
        shared.incoming.awaitCapacity(Link.this);
        heard();
      }
      shared.incoming.add(frame.weight());
      loop.dispatch(() -> receive(frame));
    }

    /** OkHttp releases the connection only once both sides have closed it. A cancel does not. */
    @Override
    public void onClosing(WebSocket webSocket, int code, String reason) {
      webSocket.close(NORMAL_CLOSURE, null);
      if (code >= 4100 && code < 4200) {
        fail(new ImrouteException(new Frame().putInt("code", code - 4000)));
      } else {
        fail(new ImrouteException(Code.CONNECTION_LOST, "closed with " + code + " " + reason));
      }
    }

    @Override
    public void onFailure(WebSocket webSocket, Throwable error, @Nullable Response response) {
      fail(
          opened
              ? new ImrouteException(Code.CONNECTION_LOST, String.valueOf(error), error)
              : DialErrors.of(url, error, response));
    }

    private void fail(ImrouteException why) {
      loop.post(() -> end(why));
    }
  }
}
