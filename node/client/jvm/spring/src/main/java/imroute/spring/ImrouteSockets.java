package imroute.spring;

import imroute.client.AsyncListener;
import imroute.client.Code;
import imroute.client.Endpoint;
import imroute.client.Held;
import imroute.client.HoldOptions;
import imroute.client.Holder;
import imroute.client.ImrouteException;
import imroute.client.Message;
import imroute.client.Recipient;
import imroute.client.Result;
import java.io.IOException;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.SmartLifecycle;
import org.springframework.web.socket.TextMessage;
import org.springframework.web.socket.WebSocketMessage;
import org.springframework.web.socket.WebSocketSession;

/**
 * Makes the sockets of this instance reachable from all others, over one connection to the cluster.
 * Any thread may call it.
 *
 * <p>A socket may get only the text of a message. So clients of the SDKs reach it directly only if
 * their token names it, unless it is attached with {@link HoldOptions#showsSender}.
 *
 * <p>When the app stops, Spring first finishes its HTTP requests. Then each socket gets the
 * messages that have arrived for it, loses its id and is closed. The connection ends last, so other
 * beans can send until they are destroyed.
 */
public final class ImrouteSockets implements SmartLifecycle, AutoCloseable {
  static final Log LOG = LogFactory.getLog(ImrouteSockets.class);

  /** The app's own ids ignore messages to many. */
  static final HoldOptions OWN_ID = HoldOptions.defaults().withoutResume();

  private static final String ATTRIBUTE = ImrouteSockets.class.getName();

  /** Between the web server's graceful shutdown and its stop. */
  private static final int PHASE = SmartLifecycle.DEFAULT_PHASE - 1536;

  private static final String REFUSED =
      "the imroute cluster refuses this app; check imroute.key-file, imroute.name and imroute.urls";

  private static final long STOP_SECONDS = 15;

  final LongAdder written = new LongAdder();
  final LongAdder failed = new LongAdder();

  private final BiConsumer<@Nullable Object, @Nullable Throwable> countWrite =
      (done, error) -> (error == null ? written : failed).increment();
  private final BlockingCalls blocking = new BlockingCalls();
  private final ApplicationEventPublisher events;
  private final TokenCheck tokenCheck;
  private final boolean offline;
  private final Holder holder;
  private final String name;
  private final long timeoutMillis;
  private final Set<Attachment> attachments = ConcurrentHashMap.newKeySet();
  private volatile Server server;
  private volatile boolean running;
  private volatile boolean stopping;

  private record Server(Held held, CompletableFuture<ImrouteException> ended) {}

  private record Attached(Held held, AttachedSession socket) {}

  private final class Attachment implements AsyncListener {
    private final String id;
    private final AsyncUserSocket socket;
    private final @Nullable WebSocketSession session;
    final CompletableFuture<@Nullable Void> closed = new CompletableFuture<>();
    volatile @Nullable Held held;

    Attachment(String id, AsyncUserSocket socket, @Nullable WebSocketSession session) {
      this.id = id;
      this.socket = socket;
      this.session = session;
    }

    @Override
    public CompletionStage<?> onMessageAsync(Message message) {
      CompletionStage<?> write;
      try {
        write = socket.write(message);
      } catch (Exception e) {
        write = CompletableFuture.failedFuture(e);
      }
      write.whenComplete(countWrite);
      return write;
    }

    @Override
    public void onResume(boolean gap) {
      AsyncListener.super.onResume(gap); // logs a gap, since the event may have no listener
      if (gap) {
        events.publishEvent(new SocketGapEvent(id, session));
      }
    }

    @Override
    public void onEnded(ImrouteException reason) {
      tokenCheck.idEnded(reason);
      blocking.run(() -> socket.close(reason)).whenComplete((done, error) -> finish(error));
    }

    private void finish(@Nullable Throwable error) {
      if (error != null) {
        LOG.debug("cannot close a socket", error);
      }
      attachments.remove(this);
      closed.complete(null);
    }

    CompletableFuture<@Nullable Void> release() {
      Held own = held;
      if (own != null) {
        own.release();
      }
      return closed;
    }
  }

  ImrouteSockets(
      Holder holder,
      ImrouteProperties properties,
      boolean offline,
      ApplicationEventPublisher events) {
    this.events = events;
    this.tokenCheck = new TokenCheck(holder, properties.name());
    this.offline = offline;
    this.holder = holder;
    this.name = properties.name();
    this.timeoutMillis = properties.timeout().toMillis();
    this.server = holdServer(holder, name);
  }

  /** The app has started without a cluster, so it can no longer fail its start. */
  private static void logRefusal(ImrouteException why) {
    if (why.getCode() != Code.BYE) {
      LOG.error(REFUSED + ", and restart the app", why);
    }
  }

  private static Server holdServer(Holder holder, String name) {
    Held held = holder.hold(name + "/" + UUID.randomUUID(), OWN_ID, message -> {});
    return new Server(held, held.ended());
  }

  /**
   * Writes the text of each message for this id to the socket, and then acknowledges the message.
   * If the id is lost, for example to a newer socket, this one is closed with 4000 plus the code.
   * The id is reachable once {@link Held#connected()} has completed.
   */
  public Held attach(String id, WebSocketSession session) {
    return attach(id, session, message -> new TextMessage(message.getText()));
  }

  /** Attaches a socket, which gets each message in the given format. */
  public Held attach(
      String id, WebSocketSession session, Function<Message, WebSocketMessage<?>> format) {
    return attach(id, HoldOptions.defaults(), session, format);
  }

  /** Attaches a socket with options, for example to catch up on stored messages. */
  public Held attach(
      String id,
      HoldOptions options,
      WebSocketSession session,
      Function<Message, WebSocketMessage<?>> format) {
    detach(session);
    AttachedSession socket = new AttachedSession(session, format);
    Held held = hold(id, options, blocking.adapt(socket), session);
    session.getAttributes().put(ATTRIBUTE, new Attached(held, socket));
    if (!session.isOpen()) {
      detach(session); // its close came first, on another thread
    }
    return held;
  }

  /** Attaches a socket of another library. Call {@link Held#release} when it has closed. */
  public Held attach(String id, UserSocket socket) {
    return attach(id, HoldOptions.defaults(), socket);
  }

  /** Attaches a socket of another library, with options. */
  public Held attach(String id, HoldOptions options, UserSocket socket) {
    return attachAsync(id, options, blocking.adapt(socket));
  }

  /** Attaches a socket whose writes do not block. Call {@link Held#release} when it has closed. */
  public Held attachAsync(String id, AsyncUserSocket socket) {
    return attachAsync(id, HoldOptions.defaults(), socket);
  }

  /** Attaches a socket whose writes do not block, with options. */
  public Held attachAsync(String id, HoldOptions options, AsyncUserSocket socket) {
    return hold(id, options, socket, null);
  }

  private Held hold(
      String id, HoldOptions options, AsyncUserSocket socket, @Nullable WebSocketSession session) {
    String user = id.split("/", 2)[0];
    if (id.isEmpty() || user.equals(name) || user.equals(name + StompConnection.USER_SUFFIX)) {
      throw new IllegalArgumentException("the id \"" + id + "\" is empty, or is imroute.name");
    }
    Attachment attachment = new Attachment(id, socket, session);
    attachments.add(attachment);
    Held held = holder.hold(id, options.hidesSender(), attachment);
    attachment.held = held;
    if (stopping) {
      held.release();
    }
    return held;
  }

  /**
   * Frees the id of a socket, and leaves the socket as it is. Call it when the socket has closed.
   */
  public void detach(WebSocketSession session) {
    if (session.getAttributes().get(ATTRIBUTE) instanceof Attached attached) {
      attached.socket().detached = true;
      attached.held().release();
    }
  }

  /**
   * Returns the id of a socket, to send or join as its user.
   *
   * @throws IllegalStateException if the socket was never attached
   */
  public Held of(WebSocketSession session) {
    if (session.getAttributes().get(ATTRIBUTE) instanceof Attached attached) {
      return attached.held();
    }
    throw new IllegalStateException("the socket " + session.getId() + " is not attached");
  }

  /**
   * Writes to a socket of this instance, in turn with the messages from the cluster. A socket that
   * fails is closed.
   *
   * @return whether the message was written
   */
  public boolean write(WebSocketSession session, WebSocketMessage<?> message) {
    try {
      AttachedSession.write(session, message);
      return true;
    } catch (IOException e) {
      LOG.debug("cannot write to a socket", e);
      return false;
    }
  }

  /** Returns an id that is attached in this instance, or null. */
  public @Nullable Held find(String id) {
    return holder.find(id);
  }

  /** Returns the number of sockets that are attached in this instance. */
  public int count() {
    return attachments.size();
  }

  /** Sends a live message from the app itself, to a socket in any instance. */
  public CompletableFuture<Result> send(Recipient to, String text) {
    return server().send(to, text);
  }

  /** Returns the id of this instance itself, for all other calls. Ask again for each call. */
  public Endpoint server() {
    if (server.ended().isDone()) {
      synchronized (this) {
        server = server.ended().isDone() ? holdServer(holder, name) : server;
      }
    }
    return server.held();
  }

  /** Returns why the nodes refuse the app's tokens, or null. */
  @Nullable ImrouteException refusal() {
    return tokenCheck.refusal();
  }

  Holder holder() {
    return holder;
  }

  /** Fails if the cluster refuses the app. Without a cluster, the app starts and keeps trying. */
  @Override
  public void start() {
    stopping = false;
    if (!offline) {
      awaitConnection();
    }
    running = true;
  }

  private void awaitConnection() {
    try {
      holder.connected().get(timeoutMillis, TimeUnit.MILLISECONDS);
      LOG.info("connected to the imroute node " + holder.getNode());
    } catch (ExecutionException e) {
      throw new IllegalStateException(REFUSED, e.getCause());
    } catch (TimeoutException e) {
      LOG.warn("no imroute node answers at imroute.urls yet: " + holder.getLastError());
      holder.ended().thenAccept(ImrouteSockets::logRefusal);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void stop() {
    stopping = true;
    CompletableFuture<?>[] all =
        attachments.stream().map(Attachment::release).toArray(CompletableFuture<?>[]::new);
    try {
      CompletableFuture.allOf(all).get(STOP_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      LOG.warn(attachments.size() + " sockets did not close in time");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    running = false;
  }

  @Override
  public boolean isRunning() {
    return running;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }

  @Override
  public void close() {
    holder.close();
  }
}
