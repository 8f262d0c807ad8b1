package imroute.spring;

import static imroute.spring.ImrouteSockets.LOG;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import imroute.client.Ack;
import imroute.client.Held;
import imroute.client.Holder;
import imroute.client.Message;
import imroute.client.Recipient;
import imroute.client.SendOptions;
import java.io.IOException;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;
import org.springframework.scheduling.support.TaskUtils;

/**
 * Connects a router to those of the other instances.
 *
 * <p>Each instance is a device of one reserved user, and finds the others with an empty message to
 * that user. No group is involved that another client could join, and the nodes vouch for each
 * sender. So only somebody with a token for that user can read or inject messages.
 */
final class StompConnection implements StompRouter.Host {
  /** Follows imroute.name. With --client-sub-is-user, no provider's user can have such a name. */
  static final String USER_SUFFIX = "%stomp";

  private static final long TICK_MILLIS = 200;
  private static final long HELLO_MILLIS = 10_000;
  private static final long ANSWER_MILLIS = 5000;
  private static final SendOptions OPTIONS =
      SendOptions.live().ack(Ack.CLIENT).timeoutMillis(ANSWER_MILLIS);

  /** What the connection hands to the app. All but {@code deliver} run on one thread. */
  interface Listener {
    void deliver(byte[] message, long clockOffset);

    void onGap(StompGapEvent gap);

    /** Follows a gap in the messages for this instance, which was noticed at that time. */
    void onMissedMessages(long time);
  }

  final StompRouter router;

  private final long origin = System.nanoTime();
  private final String user;
  private final String prefix;
  private final String id;
  private final StompDirectory directory;
  private final Listener listener;
  private final CompletableFuture<Boolean> firstHello = new CompletableFuture<>();

  private final AtomicBoolean warnedOfLateSend = new AtomicBoolean();
  private final ScheduledThreadPoolExecutor timer;

  /** Runs the app's listeners, which must not delay the ticks. */
  private final ThreadPoolExecutor events;

  private volatile @Nullable Held held;
  private volatile long holdAt;
  private volatile long helloAt;
  private volatile @Nullable String warning;
  private long helloEpoch;
  private boolean loggedSharing;

  StompConnection(String name, StompDirectory directory, Listener listener) {
    this.user = name + USER_SUFFIX;
    this.prefix = user + "/";
    this.id = prefix + UUID.randomUUID();
    this.directory = directory;
    this.listener = listener;
    CustomizableThreadFactory threads = new CustomizableThreadFactory("imroute-stomp-");
    threads.setDaemon(true);
    timer = new ScheduledThreadPoolExecutor(1, threads);
    events =
        new ThreadPoolExecutor(
            0,
            1,
            ANSWER_MILLIS,
            MILLISECONDS,
            new LinkedBlockingQueue<>(1024),
            threads,
            new ThreadPoolExecutor.DiscardOldestPolicy());
    router = new StompRouter(this);
  }

  /** If a node is connected, waits until the users of the other instances are known. */
  void open(Holder holder) {
    Runnable logsErrors = TaskUtils.decorateTaskWithErrorHandler(() -> tick(holder), null, true);
    timer.scheduleWithFixedDelay(logsErrors, 0, TICK_MILLIS, MILLISECONDS);
    if (holder.getNode() != null) {
      firstHello.completeOnTimeout(false, ANSWER_MILLIS, MILLISECONDS).join();
      router.awaitKeys(ANSWER_MILLIS);
    }
  }

  private void tick(Holder holder) {
    if (now() >= holdAt) {
      hold(holder);
    }
    Held own = held;
    if (own != null && own.isHeld() && (own.getEpoch() != helloEpoch || now() >= helloAt)) {
      checkId(own.getId());
      helloEpoch = own.getEpoch();
      helloAt = now() + HELLO_MILLIS;
      own.send(Recipient.user(user), "", OPTIONS)
          .whenComplete((result, error) -> {
            if (error != null && holder.getNode() != null) {
              LOG.warn("cannot look for other STOMP instances: " + error.getMessage());
            }
            // Their requests have left before their acknowledgements, but may arrive later.
            firstHello.completeOnTimeout(true, TICK_MILLIS, MILLISECONDS);
          });
    }
    router.tick();
  }

  private void checkId(String granted) {
    if (granted.equals(id)) {
      warning = null;
      if (!loggedSharing) {
        loggedSharing = true;
        LOG.info("sharing STOMP messages with the other instances as " + id);
      }
    } else if (warning == null) {
      warning =
          "STOMP messages cannot reach other instances, because the node has changed the id "
              + id
              + " to "
              + granted
              + ". With --client-sub-is-user, an IdTokens"
              + " bean must add the claim \"imroute_sub\": \"id\" for this id";
      LOG.error(warning);
    }
  }

  /** Returns why no message can cross although a node is connected, or null. */
  @Nullable String warning() {
    return warning;
  }

  private void hold(Holder holder) {
    holdAt = Long.MAX_VALUE;
    Held own = holder.hold(id, ImrouteSockets.OWN_ID, this::receive);
    held = own;
    own.ended()
        .thenAccept(why -> {
          if (!timer.isShutdown()) {
            LOG.warn("STOMP messages cannot reach other instances: " + why.getMessage());
            holdAt = now() + ANSWER_MILLIS;
          }
        });
  }

  /** The lock keeps the order when a new hold begins before the former one has finished. */
  private synchronized void receive(Message packet) throws IOException {
    String from = packet.getFrom();
    if (!from.startsWith(prefix) || from.equals(id)) {
      return;
    }
    if (packet.isRequest()) {
      StompRouter.Received received = router.receive(from, packet.getBytes());
      received.messages().forEach(message -> listener.deliver(message, received.clockOffset()));
      packet.reply(received.answer());
    } else {
      router.discovered(from);
    }
  }

  @Override
  public long now() {
    return (System.nanoTime() - origin) / 1_000_000;
  }

  @Override
  public CompletableFuture<byte[]> request(String instance, byte[] packet) {
    Held own = held;
    return own == null
        ? CompletableFuture.failedFuture(new IOException("not connected"))
        : own.request(Recipient.client(instance), packet, OPTIONS).thenApply(Message::getBytes);
  }

  @Override
  public void report(StompGapEvent gap) {
    LOG.warn("STOMP messages to or from " + gap.instance() + " may be lost: " + gap.reason());
    events.execute(() -> listener.onGap(gap));
  }

  @Override
  public void missedMessages() {
    long time = now();
    events.execute(() -> listener.onMissedMessages(time));
  }

  @Override
  public void keyAdded(String instance, String key) {
    directory.add(instance, key);
  }

  @Override
  public void keyRemoved(String instance, String key) {
    directory.remove(instance, key);
  }

  /** Sends a message to the instances that want one of the keys. */
  void publish(List<String> keys, byte[] message) {
    if (!timer.isShutdown()) {
      router.publish(keys, StompCodec.withTime(message, now()));
    } else if (!warnedOfLateSend.getAndSet(true)) {
      LOG.warn(
          "a STOMP message is lost, because the starter has been closed. A bean that sends while"
              + " it is destroyed must have its SimpMessagingTemplate injected");
    }
  }

  void close(long millis) {
    if (!router.leave(millis)) {
      LOG.warn("this instance stops before all others have confirmed its STOMP messages");
    }
    timer.shutdown();
    events.shutdown();
  }
}
