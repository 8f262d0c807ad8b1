package imroute.spring;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.Banner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/** Starts apps that have only the starter's beans. */
final class Apps {
  private Apps() {}

  static ConfigurableApplicationContext start(String... arguments) {
    return new SpringApplicationBuilder(ImrouteAutoConfiguration.class)
        .web(WebApplicationType.NONE)
        .bannerMode(Banner.Mode.OFF)
        .registerShutdownHook(false)
        .properties("imroute.timeout=2m", "logging.level.root=off")
        .run(arguments);
  }

  static void until(BooleanSupplier condition) throws InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
    while (!condition.getAsBoolean()) {
      assertTrue(System.nanoTime() < deadline, "the condition stays false");
      Thread.sleep(20);
    }
  }

  static <T extends @Nullable Object> T await(CompletableFuture<T> future) throws Exception {
    return future.get(2, TimeUnit.MINUTES);
  }
}
