package imroute.stomp;

import java.security.Principal;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.security.autoconfigure.actuate.web.servlet.ManagementWebSecurityAutoConfiguration;
import org.springframework.boot.security.autoconfigure.web.servlet.ServletWebSecurityAutoConfiguration;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageChannel;
import org.springframework.messaging.handler.annotation.*;
import org.springframework.messaging.simp.SimpMessagingTemplate;
import org.springframework.messaging.simp.annotation.*;
import org.springframework.messaging.simp.config.*;
import org.springframework.messaging.simp.stomp.StompHeaderAccessor;
import org.springframework.messaging.simp.user.SimpUserRegistry;
import org.springframework.messaging.support.ChannelInterceptor;
import org.springframework.security.authentication.UsernamePasswordAuthenticationToken;
import org.springframework.security.messaging.access.intercept.*;
import org.springframework.security.messaging.context.SecurityContextChannelInterceptor;
import org.springframework.web.bind.annotation.*;
import org.springframework.web.socket.config.annotation.*;

/** An app on the simple broker that knows nothing of imroute. It believes the header "login". */
@SpringBootApplication(
    exclude = {
      ServletWebSecurityAutoConfiguration.class,
      ManagementWebSecurityAutoConfiguration.class
    },
    proxyBeanMethods = false)
@EnableWebSocketMessageBroker
public class StompApp implements WebSocketMessageBrokerConfigurer, ChannelInterceptor {
  public static void main(String[] args) {
    SpringApplication.run(StompApp.class, args);
  }

  @Override
  public void registerStompEndpoints(StompEndpointRegistry registry) {
    registry.addEndpoint("/ws");
    registry.addEndpoint("/sockjs").setAllowedOriginPatterns("*").withSockJS();
  }

  @Override
  public void configureMessageBroker(MessageBrokerRegistry registry) {
    registry
        .enableSimpleBroker("/topic", "/queue", "/feed", "/person/carl")
        .setSelectorHeaderName("selector");
    registry.setApplicationDestinationPrefixes("/app").setUserDestinationPrefix("/person");
  }

  @Override
  public void configureClientInboundChannel(ChannelRegistration channel) {
    channel.taskExecutor().corePoolSize(1); // keeps the order of a client's frames
    var rules = MessageMatcherDelegatingAuthorizationManager.builder();
    rules.simpDestMatchers("/topic/secret").denyAll().anyMessage().permitAll();
    channel.interceptors(
        this,
        new SecurityContextChannelInterceptor(),
        new AuthorizationChannelInterceptor(rules.build()));
  }

  @Override
  public Message<?> preSend(Message<?> message, MessageChannel channel) {
    var frame = StompHeaderAccessor.getAccessor(message, StompHeaderAccessor.class);
    if (frame != null && frame.getLogin() != null) {
      frame.setUser(new UsernamePasswordAuthenticationToken(frame.getLogin(), "", List.of()));
    }
    return message;
  }

  @RestController
  static class Controller {
    @Autowired SimpMessagingTemplate template;
    @Autowired SimpUserRegistry registry;

    /** Its answer shows that the client's earlier frames were handled. */
    @SubscribeMapping("/ready")
    String ready() {
      return "ready";
    }

    @MessageMapping("/greet")
    @SendTo("/topic/greetings")
    Map<String, String> greet(String text, Principal user) {
      return Map.of(user.getName(), text);
    }

    @MessageMapping("/all-tabs")
    @SendToUser("/queue/inbox")
    String allTabs(String text) {
      return text;
    }

    @MessageMapping("/this-tab")
    @SendToUser(value = "/queue/inbox", broadcast = false)
    String thisTab(String text) {
      return text;
    }

    @MessageMapping("/tell")
    void tell(String text, @Header("to") String user) {
      template.convertAndSendToUser(user, "/queue/inbox", text, Map.of("priority", 7));
    }

    @GetMapping("/publish")
    String publish(@RequestParam int bytes) {
      template.convertAndSend("/feed/news", "x".repeat(bytes));
      return "published";
    }

    @GetMapping("/users")
    String users() {
      return "[" + registry.getUserCount() + "]";
    }

    @GetMapping("/cpu")
    long cpuMillis() {
      return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
    }
  }
}
