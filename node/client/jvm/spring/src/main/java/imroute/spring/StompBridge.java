package imroute.spring;

import static imroute.spring.ImrouteSockets.LOG;

import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.messaging.MessageChannel;
import org.springframework.messaging.simp.broker.SimpleBrokerMessageHandler;
import org.springframework.messaging.simp.stomp.StompCommand;
import org.springframework.messaging.simp.stomp.StompHeaderAccessor;
import org.springframework.messaging.simp.user.DefaultUserDestinationResolver;
import org.springframework.messaging.simp.user.SimpUserRegistry;
import org.springframework.messaging.simp.user.UserDestinationMessageHandler;
import org.springframework.messaging.support.InterceptableChannel;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.web.socket.messaging.AbstractSubProtocolEvent;

/** Joins the simple brokers of all instances: wires the other parts to Spring's beans. */
final class StompBridge
    implements ImrouteStomp,
        StompConnection.Listener,
        SmartLifecycle,
        AutoCloseable,
        ApplicationListener<AbstractSubProtocolEvent> {
  static final String BEAN = "imrouteStomp";

  private static final String BROKER_BEAN = "simpleBrokerMessageHandler";

  /** Keeps the clients from all returning at once after a gap. */
  private static final long CLOSE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  private final ConfigurableApplicationContext context;
  private final ImrouteSockets sockets;
  private final ImrouteOptions options;
  private final long timeoutMillis;
  private final StompDirectory directory = new StompDirectory();
  private final StompConnection connection;
  private final StompSessions sessions;
  final StompRouter router;
  final LongAdder received = new LongAdder();

  private volatile @Nullable StompForwarder forwarder;
  private volatile boolean running;

  StompBridge(
      ConfigurableApplicationContext context,
      ImrouteSockets sockets,
      ImrouteProperties properties,
      ImrouteOptions options) {
    this.context = context;
    this.sockets = sockets;
    this.options = options;
    timeoutMillis = properties.timeout().toMillis();
    connection = new StompConnection(properties.name(), directory, this);
    router = connection.router;
    sessions = new StompSessions(router, connection::now, options.stomp().sharedUserRegistry());
  }

  @Override
  public boolean isOnline(String user) {
    String key = StompKeys.user(user);
    return router.isWantedHere(key) || router.isWantedElsewhere(key);
  }

  @Override
  public Set<String> users() {
    return router.allKeys().stream()
        .filter(key -> key.startsWith(StompKeys.USER))
        .map(key -> key.substring(StompKeys.USER.length()))
        .collect(Collectors.toSet());
  }

  int sessionCount() {
    return sessions.count();
  }

  /** Returns the mistakes in the configuration that affect this instance now. */
  List<String> warnings() {
    String warning = connection.warning();
    return warning == null ? List.of() : List.of(warning);
  }

  @Override
  public void onApplicationEvent(AbstractSubProtocolEvent event) {
    sessions.onEvent(event);
  }

  @Override
  public void deliver(byte[] message, long clockOffset) {
    received.increment();
    try {
      Objects.requireNonNull(forwarder).deliver(StompCodec.decode(message, clockOffset));
    } catch (IOException | RuntimeException e) {
      LOG.error("cannot deliver a STOMP message of another instance", e);
    }
  }

  @Override
  public void onGap(StompGapEvent gap) {
    try {
      if (running) {
        context.publishEvent(gap);
      }
    } catch (RuntimeException e) {
      LOG.error("a listener of StompGapEvent has failed", e);
    }
  }

  /** Spares later sessions. Otherwise each gap that waits here would close the same tabs again. */
  @Override
  public void onMissedMessages(long time) {
    if (!options.stomp().closeOnGap() || !running) {
      return;
    }
    MessageChannel outbound = broker().getClientOutboundChannel();
    List<String> affected = sessions.openSince(time);
    if (!affected.isEmpty()) {
      LOG.warn(
          "imroute.stomp.close-on-gap closes the STOMP sockets that may have missed messages: "
              + affected.size());
    }
    for (String session : affected) {
      closeSocket(session, outbound);
      LockSupport.parkNanos(CLOSE_PAUSE_NANOS);
    }
  }

  /** Spring closes a socket after an ERROR frame. Its relay reports a lost broker in this way. */
  private static void closeSocket(String session, MessageChannel outbound) {
    StompHeaderAccessor error = StompHeaderAccessor.create(StompCommand.ERROR);
    error.setSessionId(session);
    error.setMessage("Messages may be lost.");
    error.setLeaveMutable(true);
    try {
      outbound.send(MessageBuilder.createMessage(new byte[0], error.getMessageHeaders()));
    } catch (RuntimeException e) {
      LOG.warn("cannot close the STOMP session " + session + " after a gap", e);
    }
  }

  /** Looks the broker up only now, so that the beans which configure it can depend on this one. */
  @Override
  public void start() {
    if (forwarder == null) {
      install(broker(), context.getBean(UserDestinationMessageHandler.class));
      if (!options.offline()) {
        connection.open(sockets.holder());
      }
    }
    running = true;
  }

  private SimpleBrokerMessageHandler broker() {
    if (context.containsBean(BROKER_BEAN)
        && context.getBean(BROKER_BEAN) instanceof SimpleBrokerMessageHandler broker) {
      return broker;
    }
    throw new IllegalStateException(
        "imroute.stomp.enabled needs @EnableWebSocketMessageBroker with the simple broker");
  }

  private void install(SimpleBrokerMessageHandler broker, UserDestinationMessageHandler users) {
    if (!(users.getUserDestinationResolver() instanceof DefaultUserDestinationResolver resolver)) {
      throw new IllegalStateException("imroute.stomp.enabled needs DefaultUserDestinationResolver");
    }
    if (options.stomp().sharedUserRegistry() && !options.offline()) {
      attachRegistries(resolver);
    }
    StompKeys keys = new StompKeys(resolver.getDestinationPrefix());
    List<String> local = options.stomp().localDestinations();
    StompForwarder last = new StompForwarder(broker, users, keys, local, sessions, connection);
    forwarder = last;
    for (MessageChannel channel :
        List.of(broker.getClientInboundChannel(), broker.getBrokerChannel())) {
      ((InterceptableChannel) channel).addInterceptor(sessions);
      ((InterceptableChannel) channel).addInterceptor(last);
    }
    ((InterceptableChannel) broker.getClientOutboundChannel())
        .addInterceptor(0, sessions.lateMessageFilter());
    if (options.stomp().preserveOrder()) {
      StompPublishOrder.preserve(broker);
    }
    // Spring now destroys the channel, and so each bean that can send to it, before this one.
    context.getBeanFactory().registerDependentBean(BEAN, "brokerChannel");
  }

  private void attachRegistries(DefaultUserDestinationResolver resolver) {
    for (SimpUserRegistry each : context.getBeansOfType(SimpUserRegistry.class).values()) {
      if (each instanceof StompUserRegistry registry && each != resolver.getSimpUserRegistry()) {
        registry.attach(directory);
      } else {
        throw new IllegalStateException(
            "SimpUserRegistry cannot have the users of other instances, because the app has replaced"
                + " Spring's DefaultSimpUserRegistry or DefaultUserDestinationResolver. Set"
                + " imroute.stomp.shared-user-registry=false, and ask the bean ImrouteStomp instead");
      }
    }
  }

  /** Forwarding goes on until {@link #close}, because apps send when their sessions end. */
  @Override
  public void stop() {
    running = false;
  }

  @Override
  public boolean isRunning() {
    return running;
  }

  /** Before the broker and the web server. */
  @Override
  public int getPhase() {
    return -1;
  }

  @Override
  public void close() {
    connection.close(timeoutMillis);
  }
}
