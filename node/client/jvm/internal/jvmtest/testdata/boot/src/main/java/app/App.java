package app;

import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.web.client.RestTemplateBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.web.socket.config.annotation.*;

/** Starts with STOMP, prints the HTTP clients that Spring Boot gives it, and stops. */
@SpringBootApplication
@EnableWebSocketMessageBroker
public class App implements WebSocketMessageBrokerConfigurer {
  public static void main(String[] args) throws ReflectiveOperationException {
    try (ConfigurableApplicationContext app =
        new SpringApplicationBuilder(App.class)
            .properties("server.address=127.0.0.1", "server.port=0", "imroute.stomp.enabled=true")
            .properties("spring.application.name=shop")
            .run(args)) {
      System.out.println(app.getBean(RestTemplateBuilder.class).build().getRequestFactory());
      if (app.containsBean("restClientBuilder")) { // since Spring Boot 3.2, and it has no getter
        Object builder = app.getBean("restClientBuilder");
        java.lang.reflect.Field factory = builder.getClass().getDeclaredField("requestFactory");
        factory.setAccessible(true);
        System.out.println(factory.get(builder));
      }
    }
  }

  @Override
  public void registerStompEndpoints(StompEndpointRegistry registry) {
    registry.addEndpoint("/ws");
  }
}
