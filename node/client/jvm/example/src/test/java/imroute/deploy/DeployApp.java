package imroute.deploy;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.messaging.Message;
import org.springframework.messaging.handler.annotation.MessageMapping;
import org.springframework.messaging.handler.annotation.SendTo;
import org.springframework.messaging.simp.SimpMessagingTemplate;
import org.springframework.messaging.simp.annotation.SubscribeMapping;
import org.springframework.messaging.simp.config.MessageBrokerRegistry;
import org.springframework.messaging.simp.user.SimpUserRegistry;
import org.springframework.messaging.support.ChannelInterceptor;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.security.authorization.AuthorizationManager;
import org.springframework.security.config.annotation.web.socket.EnableWebSocketSecurity;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.core.userdetails.UserDetailsService;
import org.springframework.security.messaging.access.intercept.MessageMatcherDelegatingAuthorizationManager;
import org.springframework.stereotype.Controller;
import org.springframework.web.socket.config.annotation.*;

/** The app of the rolling deploy. Each message has its sender's name and a number. */
@SpringBootApplication(proxyBeanMethods = false)
@EnableWebSocketMessageBroker
@EnableWebSocketSecurity
@EnableScheduling
public class DeployApp implements WebSocketMessageBrokerConfigurer {
  public static void main(String[] args) {
    SpringApplication.run(DeployApp.class, args);
  }

  @Override
  public void registerStompEndpoints(StompEndpointRegistry registry) {
    registry.setPreserveReceiveOrder(true).addEndpoint("/ws");
  }

  @Override
  public void configureMessageBroker(MessageBrokerRegistry registry) {
    registry.setApplicationDestinationPrefixes("/app").enableSimpleBroker("/topic", "/queue");
  }

  @Bean
  static UserDetailsService users() {
    return name -> User.withUsername(name).password("{noop}secret").roles("USER").build();
  }

  @Bean
  static AuthorizationManager<Message<?>> rules(
      MessageMatcherDelegatingAuthorizationManager.Builder rules) {
    rules.nullDestMatcher().authenticated();
    rules.simpDestMatchers("/app/**").hasRole("USER");
    rules.simpSubscribeDestMatchers("/topic/*", "/user/queue/*").hasRole("USER");
    return rules.anyMessage().denyAll().build();
  }

  /** The clients have no cookies, and so no CSRF token. */
  @Bean
  static ChannelInterceptor csrfChannelInterceptor() {
    return new ChannelInterceptor() {};
  }

  @Controller
  static class Sender implements DisposableBean {
    @Autowired SimpMessagingTemplate template;
    @Autowired SimpUserRegistry registry;

    @Value("${deploy.instance}")
    String instance = "";

    @Value("${deploy.users}")
    int users;

    @Value("${deploy.asks-registry:false}")
    boolean asksRegistry;

    private int number;

    @SubscribeMapping("/instance")
    String instance() {
      return instance + " 0";
    }

    @MessageMapping("/say")
    @SendTo("/topic/chat")
    String say(String text) {
      return text;
    }

    @Scheduled(fixedDelay = 200)
    synchronized void send() {
      String text = instance + " " + ++number;
      template.convertAndSend("/topic/clock", text);
      template.convertAndSend("/topic/feed", text);
      for (int i = 0; i < users; i++) {
        if (!asksRegistry || registry.getUser("u" + i) != null) {
          template.convertAndSendToUser("u" + i, "/queue/inbox", text);
        }
      }
    }

    @Override
    public synchronized void destroy() {
      template.convertAndSend("/topic/last", instance + " " + number);
    }
  }
}
