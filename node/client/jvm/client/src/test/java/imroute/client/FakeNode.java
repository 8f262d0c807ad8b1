package imroute.client;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import okhttp3.WebSocket;
import okhttp3.WebSocketListener;
import okhttp3.mockwebserver.Dispatcher;
import okhttp3.mockwebserver.MockResponse;
import okhttp3.mockwebserver.MockWebServer;
import okhttp3.mockwebserver.RecordedRequest;
import okio.Buffer;
import okio.ByteString;

/** A node that answers logins, pings, sync and bye. The test reads and writes all other frames. */
final class FakeNode implements AutoCloseable {
  private final MockWebServer server = new MockWebServer();
  private final BlockingQueue<Peer> loggedIn = new LinkedBlockingQueue<>();
  private final List<Peer> peers = new CopyOnWriteArrayList<>();
  private final AtomicLong epochs = new AtomicLong();

  volatile int leaseMillis = 600_000;
  volatile long firstStored;
  volatile boolean welcomesSlots = true;
  volatile boolean resumes = true;
  volatile int revision = 6;
  volatile boolean answersSync = true;
  volatile boolean needsToken;
  volatile boolean lacksKey;

  volatile String tenant = "";
  volatile String subprotocol = BinaryForm.SUBPROTOCOL;

  /** The number of slots that it takes before it is full. */
  final AtomicInteger capacity = new AtomicInteger(Integer.MAX_VALUE);

  /** One connection. */
  final class Peer extends WebSocketListener {
    private final BlockingQueue<Frame> frames = new LinkedBlockingQueue<>();
    private final CompletableFuture<WebSocket> socket = new CompletableFuture<>();
    volatile boolean silent;

    @Override
    public void onMessage(WebSocket from, ByteString bytes) {
      socket.complete(from);
      Frame frame = decode(bytes);
      boolean leftToTest = frame.type().equals("sync") && !answersSync;
      if (!silent && !leftToTest && (welcomesSlots || !frame.has("slot"))) {
        answer(frame);
      }
      frames.add(frame);
      if (frame.type().equals("login") && !frame.has("slot")) {
        loggedIn.add(this);
      }
    }

    void answer(Frame frame) {
      Frame answer = new Frame().putInt("slot", frame.getInt("slot"));
      if (frame.type().equals("login") && frame.has("slot") && capacity.getAndDecrement() <= 0) {
        write(answer.put("type", "kick").putInt("code", Code.BUSY.getNumber()).put("full", true));
        return;
      }
      if (frame.type().equals("login") && (lacksKey || (needsToken && !frame.has("token")))) {
        write(answer.put("type", "kick").putInt("code", Code.BAD_TOKEN.getNumber()));
        return;
      }
      switch (frame.type()) {
        case "login" ->
            write(
                answer
                    .put("type", "welcome")
                    .putLong("epoch", epochs.incrementAndGet())
                    .putInt("idle_ms", 3_600_000)
                    .putInt("revision", revision)
                    .putLong("first", firstStored)
                    .put("node", url())
                    .put("tenant", tenant)
                    .put("bundles", frame.getBoolean("bundles"))
                    .put("resume", resumes && frame.getBoolean("resume"))
                    .put("receipts", frame.getBoolean("receipts"))
                    .put("slots", frame.getBoolean("slots"))
                    .put("fenced", frame.getBoolean("fenced")));
        case "ping" ->
            write(
                answer
                    .put("type", "pong")
                    .putLong("sent", frame.getLong("sent"))
                    .putInt("lease_ms", leaseMillis));
        case "sync" -> write(answer.putAll(result(frame, Code.OK)));
        case "bye" -> write(answer.put("type", "kick").putInt("code", Code.BYE.getNumber()));
        default -> {}
      }
    }

    void write(Frame frame) {
      socket.join().send(BinaryForm.encode(frame));
    }

    void write(String singleQuoted) {
      write(json(singleQuoted.replace('\'', '"')));
    }

    /** Returns the next frame of this type, and skips others. */
    Frame read(String type) throws InterruptedException {
      return Await.next(frames, frame -> frame.type().equals(type));
    }

    Frame read(Predicate<Frame> wanted) throws InterruptedException {
      return Await.next(frames, wanted);
    }

    /** Returns the next login of a slot. */
    Frame readSlot() throws InterruptedException {
      return read(frame -> frame.type().equals("login") && frame.has("slot"));
    }

    void cut() {
      socket.thenAccept(open -> open.close(1001, null));
    }
  }

  FakeNode() throws IOException {
    server.setDispatcher(
        new Dispatcher() {
          @Override
          public MockResponse dispatch(RecordedRequest request) {
            Peer peer = new Peer();
            peers.add(peer);
            return new MockResponse()
                .setHeader("Sec-WebSocket-Protocol", subprotocol)
                .withWebSocketUpgrade(peer);
          }
        });
    server.start(InetAddress.getByName("127.0.0.1"), 0);
  }

  /** The client writes one frame into each message. */
  static Frame decode(ByteString message) {
    try {
      return Objects.requireNonNull(BinaryForm.next(new Buffer().write(message)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static Frame json(String text) {
    try {
      Frame frame = Frame.parse(text);
      int[] slots = frame.getStrings("to_slots").stream().mapToInt(Integer::parseInt).toArray();
      return slots.length == 0 ? frame : frame.putSlots(slots);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static Frame result(Frame call, Code code) {
    return new Frame("result")
        .put("id", call.getString("id"))
        .putInt("slot", call.getInt("slot"))
        .putInt("code", code.getNumber());
  }

  String url() {
    return "ws://127.0.0.1:" + server.getPort();
  }

  /** Returns the next connection that logs in. */
  Peer accept() throws InterruptedException {
    return Await.next(loggedIn);
  }

  @Override
  public void close() {
    peers.forEach(Peer::cut);
    try {
      server.close();
    } catch (IOException e) {
      // It gives its threads only a few seconds, which says nothing about the client.
    }
  }
}
