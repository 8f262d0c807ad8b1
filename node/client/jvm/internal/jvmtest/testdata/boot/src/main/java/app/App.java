package app;

import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.web.client.RestTemplateBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.http.client.OkHttp3ClientHttpRequestFactory;
import org.springframework.web.socket.config.annotation.*;

/** Starts with STOMP, prints the HTTP clients that Spring Boot gives it, and stops. */
@SpringBootApplication
@EnableWebSocketMessageBroker
public class App implements WebSocketMessageBrokerConfigurer {
  public static void main(String[] args) {
    try (ConfigurableApplicationContext app =
        new SpringApplicationBuilder(App.class)
            .properties("server.address=127.0.0.1", "server.port=0", "imroute.stomp.enabled=true")
            .properties("spring.application.name=shop")
            .run(args)) {
      print("bean", app.getBean("usual", RestTemplateBuilder.class));
      print("new", new RestTemplateBuilder());
      print("chosen", app.getBean("chosen", RestTemplateBuilder.class));
    }
  }

  private static void print(String name, RestTemplateBuilder builder) {
    System.out.println(name + ": " + builder.build().getRequestFactory().getClass().getSimpleName());
  }

  @Bean
  RestTemplateBuilder usual() {
    return new RestTemplateBuilder();
  }

  @Bean
  RestTemplateBuilder chosen() {
    return new RestTemplateBuilder().requestFactory(OkHttp3ClientHttpRequestFactory.class);
  }

  @Override
  public void registerStompEndpoints(StompEndpointRegistry registry) {
    registry.addEndpoint("/ws");
  }
}
