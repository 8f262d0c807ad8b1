package imroute.spring;

import static imroute.spring.ImrouteSockets.LOG;

import java.io.IOException;
import java.security.Principal;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageChannel;
import org.springframework.messaging.MessageHandler;
import org.springframework.messaging.simp.SimpMessageHeaderAccessor;
import org.springframework.messaging.simp.SimpMessageType;
import org.springframework.messaging.simp.broker.SimpleBrokerMessageHandler;
import org.springframework.messaging.simp.user.DefaultUserDestinationResolver;
import org.springframework.messaging.simp.user.DestinationUserNameProvider;
import org.springframework.messaging.simp.user.UserDestinationMessageHandler;
import org.springframework.messaging.support.ExecutorChannelInterceptor;
import org.springframework.messaging.support.InterceptableChannel;
import org.springframework.web.socket.messaging.AbstractSubProtocolEvent;
import org.springframework.web.socket.messaging.SessionConnectedEvent;
import org.springframework.web.socket.messaging.SessionDisconnectEvent;

/**
 * Joins the simple brokers of all instances.
 *
 * <p>It copies a message just before the broker or the handler of user destinations gets it, so
 * after Spring Security and the app's interceptors have let it pass. Other instances give the copy
 * straight to the same handler. Thus no controller runs twice, and no copy is forwarded again.
 */
final class StompBridge
    implements ImrouteStomp,
        SmartLifecycle,
        AutoCloseable,
        ApplicationListener<AbstractSubProtocolEvent> {
  /** Bounds what one client's subscriptions take in the other instances. */
  private static final int KEYS_OF_SESSION = 16;

  private final ApplicationContext context;
  private final ImrouteSockets sockets;
  private final ImrouteOptions options;
  private final long timeoutMillis;
  private final StompConnection connection;
  final StompRouter router;
  final LongAdder received = new LongAdder();

  /** The keys of each open session. Its lock comes before the router's. */
  private final Map<String, Set<String>> sessions = new HashMap<>();

  private volatile @Nullable Interceptor interceptor;
  private volatile boolean running;

  StompBridge(
      ApplicationContext context,
      ImrouteSockets sockets,
      ImrouteProperties properties,
      ImrouteOptions options) {
    this.context = context;
    this.sockets = sockets;
    this.options = options;
    timeoutMillis = properties.timeout().toMillis();
    connection = new StompConnection(properties.name(), this::deliver, this::publishGap);
    router = connection.router;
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

  @Override
  public void onApplicationEvent(AbstractSubProtocolEvent event) {
    String id = SimpMessageHeaderAccessor.getSessionId(event.getMessage().getHeaders());
    if (id == null) {
      return;
    }
    synchronized (sessions) {
      if (event instanceof SessionDisconnectEvent) {
        sessions.getOrDefault(id, Set.of()).forEach(router::unwant);
        sessions.remove(id);
      }
      Principal user = event.getUser();
      if (event instanceof SessionConnectedEvent && user != null) {
        String name =
            user instanceof DestinationUserNameProvider provider
                ? provider.getDestinationUserName()
                : user.getName();
        want(id, StompKeys.user(name));
        want(id, StompKeys.session(name, id));
      }
    }
  }

  private void want(String session, String key) {
    Set<String> keys = sessions.get(session);
    if (keys != null && keys.add(key)) {
      router.want(key);
    }
  }

  private void subscribed(String session, String key) {
    synchronized (sessions) {
      Set<String> keys = sessions.getOrDefault(session, Set.of());
      want(session, keys.size() < KEYS_OF_SESSION ? key : StompKeys.ANY_LITERAL);
    }
  }

  private void deliver(byte[] bytes) {
    received.increment();
    try {
      Interceptor handlers = Objects.requireNonNull(interceptor);
      StompCodec.Copy copy = StompCodec.decode(bytes);
      MessageHandler handler = copy.forUser() ? handlers.users : handlers.broker;
      handler.handleMessage(copy.message());
    } catch (IOException | RuntimeException e) {
      LOG.error("cannot deliver a STOMP message of another instance", e);
    }
  }

  private void publishGap(StompGapEvent gap) {
    try {
      if (running) {
        context.publishEvent(gap);
      }
    } catch (RuntimeException e) {
      LOG.error("a listener of StompGapEvent has failed", e);
    }
  }

  /** Looks the broker up only now, so that the beans which configure it can depend on this one. */
  @Override
  public void start() {
    if (interceptor == null) {
      String bean = "simpleBrokerMessageHandler";
      if (!context.containsBean(bean)
          || !(context.getBean(bean) instanceof SimpleBrokerMessageHandler broker)) {
        throw new IllegalStateException(
            "imroute.stomp.enabled needs @EnableWebSocketMessageBroker with the simple broker");
      }
      if (options.stomp().preserveOrder()) {
        broker.setPreservePublishOrder(true);
      }
      Interceptor last =
          new Interceptor(broker, context.getBean(UserDestinationMessageHandler.class));
      interceptor = last;
      ((InterceptableChannel) broker.getClientInboundChannel()).addInterceptor(last);
      ((InterceptableChannel) broker.getBrokerChannel()).addInterceptor(last);
      if (!options.offline()) {
        connection.open(sockets.holder());
      }
    }
    running = true;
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

  private final class Interceptor implements ExecutorChannelInterceptor {
    final SimpleBrokerMessageHandler broker;
    final UserDestinationMessageHandler users;
    private final StompKeys keys;

    Interceptor(SimpleBrokerMessageHandler broker, UserDestinationMessageHandler users) {
      if (!(users.getUserDestinationResolver() instanceof DefaultUserDestinationResolver names)) {
        throw new IllegalStateException(
            "imroute.stomp.enabled needs DefaultUserDestinationResolver");
      }
      this.broker = broker;
      this.users = users;
      this.keys = new StompKeys(names.getDestinationPrefix());
    }

    /**
     * A session begins on its socket's thread, because SessionConnectedEvent can follow its end.
     */
    @Override
    public Message<?> preSend(Message<?> message, MessageChannel channel) {
      String id = SimpMessageHeaderAccessor.getSessionId(message.getHeaders());
      SimpMessageType type = SimpMessageHeaderAccessor.getMessageType(message.getHeaders());
      if (id != null && type == SimpMessageType.CONNECT) {
        synchronized (sessions) {
          sessions.putIfAbsent(id, new HashSet<>(4));
          want(id, StompKeys.session(id, id));
        }
      }
      return message;
    }

    @Override
    public @Nullable Message<?> beforeHandle(
        Message<?> message, MessageChannel channel, MessageHandler handler) {
      String destination = SimpMessageHeaderAccessor.getDestination(message.getHeaders());
      String session = SimpMessageHeaderAccessor.getSessionId(message.getHeaders());
      SimpMessageType type = SimpMessageHeaderAccessor.getMessageType(message.getHeaders());
      if (destination == null) {
        return message;
      }
      if (handler == users && type == SimpMessageType.MESSAGE) {
        return forwardToUser(message, destination, session) ? message : null;
      }
      if (handler != broker || !isForBroker(destination) || isResolved(message, channel)) {
        return message;
      }
      if (type == SimpMessageType.MESSAGE) {
        forward(keys.ofBrokerMessage(destination), false, message);
      } else if (type == SimpMessageType.SUBSCRIBE && session != null) {
        String key = keys.ofSubscription(destination);
        if (key != null) {
          subscribed(session, key);
        }
      }
      return message;
    }

    /** Returns whether this instance must handle the message too. */
    private boolean forwardToUser(
        Message<?> message, String destination, @Nullable String session) {
      String user = keys.userOf(destination);
      if (user == null) {
        return true;
      }
      if (session != null) { // Spring reaches only that session, if it is one of this user
        String key = StompKeys.session(user, session);
        if (router.isWantedHere(key)) {
          return true;
        }
        if (user.equals(session) || router.isWantedElsewhere(key)) {
          forward(List.of(key), true, message);
          return false;
        }
      }
      forward(List.of(StompKeys.user(user)), true, message);
      return true;
    }

    private void forward(List<String> to, boolean forUser, Message<?> message) {
      if (message.getPayload() instanceof byte[] body) { // Spring writes nothing else to a client
        router.publish(to, StompCodec.encode(forUser, body, message.getHeaders()));
      }
    }

    private boolean isForBroker(String destination) {
      Collection<String> prefixes = broker.getDestinationPrefixes();
      return prefixes.isEmpty() || prefixes.stream().anyMatch(destination::startsWith);
    }

    /** Returns whether Spring has made this message from a user's, for one local session. */
    private boolean isResolved(Message<?> message, MessageChannel channel) {
      String header = SimpMessageHeaderAccessor.ORIGINAL_DESTINATION;
      return channel != broker.getClientInboundChannel()
          && SimpMessageHeaderAccessor.getFirstNativeHeader(header, message.getHeaders()) != null;
    }
  }
}
