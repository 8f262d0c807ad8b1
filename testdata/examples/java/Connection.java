import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * One connection to a node. Any thread may write, and one at a time may read. A failure looks like
 * a kick with the code connection_lost.
 */
final class Connection implements WebSocket.Listener {
  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static final Duration DIAL_TIME = Duration.ofSeconds(5);
  private static final long LOGIN_MS = 15_000;
  private static final long CLOSE_MS = 1_000;

  final URI url;
  private final CompletableFuture<WebSocket> socket;
  private final BlockingQueue<Frame> received = new LinkedBlockingQueue<>(); // read asks for each
  private final StringBuilder partial = new StringBuilder();
  private volatile Frame welcome;
  private volatile boolean closed;
  private CompletableFuture<WebSocket> lastWrite; // the JDK takes one write at a time

  Connection(URI url) {
    this.url = url;
    var builder = HTTP.newWebSocketBuilder().subprotocols("imroute.v1.json");
    socket = builder.connectTimeout(DIAL_TIME).buildAsync(url, this);
    socket.exceptionally(
        error -> {
          onError(null, error);
          return null;
        });
    lastWrite = socket;
  }

  /** Returns the node's answer: a welcome or a kick. */
  Frame logIn(Frame login) throws InterruptedException {
    write(login);
    Frame answer = read(LOGIN_MS);
    while (!answer.is("welcome") && !answer.is("kick")) {
      answer = read(LOGIN_MS + answer.number("timeout_ms"));
    }
    if (answer.is("welcome")) {
      welcome = answer;
      keepPinging();
    }
    return answer;
  }

  Frame welcome() {
    return welcome;
  }

  /** Queues a frame. If the connection is broken, read reports that. */
  synchronized void write(Frame frame) {
    lastWrite = lastWrite.thenCompose(open -> open.sendText(Json.write(frame.fields()), true));
  }

  Frame read() throws InterruptedException {
    return read(welcome.number("idle_ms"));
  }

  /** Closes the connection, after a short wait for the frames that are queued. */
  synchronized void close() {
    closed = true;
    lastWrite.exceptionally(error -> null).completeOnTimeout(null, CLOSE_MS, MILLISECONDS).join();
    socket.thenAccept(WebSocket::abort);
  }

  private Frame read(long timeoutMs) throws InterruptedException {
    Frame frame = received.poll(timeoutMs, MILLISECONDS);
    socket.thenAccept(open -> open.request(1));
    return frame != null ? frame : lost("no answer");
  }

  private void keepPinging() {
    if (!closed) {
      write(Frame.of("ping"));
      long pause = welcome.number("idle_ms") / 3;
      CompletableFuture.delayedExecutor(pause, MILLISECONDS).execute(this::keepPinging);
    }
  }

  private static Frame lost(String why) {
    return Frame.of("kick").withCode(Frame.CONNECTION_LOST, "connection_lost").with("text", why);
  }

  @Override
  public CompletionStage<?> onText(WebSocket open, CharSequence part, boolean last) {
    partial.append(part);
    if (last) {
      received.add(new Frame(Json.read(partial.toString())));
      partial.setLength(0);
    } else {
      open.request(1);
    }
    return null;
  }

  @Override
  public CompletionStage<?> onClose(WebSocket open, int status, String reason) {
    received.add(lost("the server closed the connection"));
    return null;
  }

  @Override
  public void onError(WebSocket open, Throwable error) {
    received.add(lost(error.toString()));
  }
}
