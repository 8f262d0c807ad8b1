package imroute.apps;

import static java.nio.charset.StandardCharsets.UTF_8;

import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.security.autoconfigure.actuate.web.servlet.ManagementWebSecurityAutoConfiguration;
import org.springframework.boot.security.autoconfigure.web.servlet.ServletWebSecurityAutoConfiguration;
import org.springframework.messaging.*;
import org.springframework.messaging.handler.annotation.Header;
import org.springframework.messaging.simp.*;
import org.springframework.messaging.simp.annotation.SubscribeMapping;
import org.springframework.messaging.simp.config.*;
import org.springframework.messaging.simp.stomp.StompHeaderAccessor;
import org.springframework.messaging.support.*;
import org.springframework.stereotype.Controller;
import org.springframework.web.socket.config.annotation.*;

/**
 * An app on the simple broker that knows nothing of imroute. It believes the header "login". A
 * message's text can ask its interceptors to drop or replace it.
 */
@SpringBootApplication(
    exclude = {
      ServletWebSecurityAutoConfiguration.class,
      ManagementWebSecurityAutoConfiguration.class
    },
    proxyBeanMethods = false)
@EnableWebSocketMessageBroker
class ShopApp implements WebSocketMessageBrokerConfigurer {
  @Override
  public void registerStompEndpoints(StompEndpointRegistry registry) {
    registry.addEndpoint("/ws");
  }

  @Override
  public void configureMessageBroker(MessageBrokerRegistry registry) {
    registry.setApplicationDestinationPrefixes("/app").enableSimpleBroker("/topic", "/queue");
    registry.configureBrokerChannel().interceptors(new Filter("broker"));
  }

  @Override
  public void configureClientInboundChannel(ChannelRegistration channel) {
    channel.taskExecutor().corePoolSize(1); // keeps the order of a client's frames
    channel.interceptors(new Login());
  }

  @Override
  public void configureClientOutboundChannel(ChannelRegistration channel) {
    channel.interceptors(new Filter("outbound"));
  }

  private static final class Login implements ChannelInterceptor {
    @Override
    public Message<?> preSend(Message<?> message, MessageChannel channel) {
      var frame = StompHeaderAccessor.getAccessor(message, StompHeaderAccessor.class);
      String login = frame == null ? null : frame.getLogin();
      if (frame != null && login != null) {
        frame.setUser(() -> login);
      }
      return message;
    }
  }

  /** Obeys a text such as "outbound preSend drop". */
  private record Filter(String name) implements ExecutorChannelInterceptor {
    @Override
    public @Nullable Message<?> preSend(Message<?> message, MessageChannel channel) {
      return apply(name + " preSend", message);
    }

    @Override
    public @Nullable Message<?> beforeHandle(
        Message<?> message, MessageChannel channel, MessageHandler handler) {
      return apply(name + " beforeHandle", message);
    }

    private static @Nullable Message<?> apply(String place, Message<?> message) {
      String text = new String((byte[]) message.getPayload(), UTF_8);
      if (text.equals(place + " throw")) {
        throw new IllegalStateException(text);
      }
      if (text.equals(place + " replace")) {
        var old = SimpMessageHeaderAccessor.wrap(message);
        var headers = SimpMessageHeaderAccessor.create(SimpMessageType.MESSAGE);
        headers.setSessionId(old.getSessionId());
        headers.setSubscriptionId(old.getSubscriptionId());
        headers.setDestination(old.getDestination());
        return MessageBuilder.createMessage(
            "replaced".getBytes(UTF_8), headers.getMessageHeaders());
      }
      return text.equals(place + " drop") ? null : message;
    }
  }

  @Controller
  static class Pages implements DisposableBean {
    @Autowired SimpMessagingTemplate template;

    /** Its answer shows that the client's earlier frames were handled. */
    @SubscribeMapping("/ready")
    String ready(@Header("simpSessionId") String session) {
      return session;
    }

    @Override
    public void destroy() {
      template.convertAndSend("/topic/farewell", "broker beforeHandle drop");
      template.convertAndSend("/topic/farewell", "to all");
      template.convertAndSendToUser("ann", "/queue/farewell", "to ann");
    }
  }
}
