package imroute.spring;

import static org.junit.jupiter.api.Assertions.assertSame;

import org.junit.jupiter.api.Test;
import org.springframework.boot.web.client.RestTemplateBuilder;

/** TestOutsideRestClients covers the versions of Spring Boot that choose OkHttp. */
final class RestClientsTest {
  @Test
  void aBuilderThatCannotBeExaminedDoesNotFailTheStart() {
    RestTemplateBuilder builder =
        new RestTemplateBuilder()
            .requestFactory(() -> {
              throw new NoClassDefFoundError("org/apache/hc/core5/http/HttpEntity");
            });
    assertSame(
        builder, new RestClients.ForBoot2().postProcessAfterInitialization(builder, "builder"));
  }
}
