package imroute.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import imroute.client.Code;
import imroute.client.ImrouteException;
import imroute.client.TokenSigner;
import imroute.client.WebhookVerifier;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.StringUtils;

/** The starter without a cluster. */
final class PropertiesTest {
  @Test
  void anAppStartsWithoutANodeAndIsDown(@TempDir Path folder) throws Exception {
    Path secret = folder.resolve("secret");
    Files.writeString(secret, Base64.getEncoder().encodeToString(new byte[32]) + "\n");
    try (ServerSocket mute = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
        ConfigurableApplicationContext app =
            Apps.start(
                "--imroute.urls=ws://127.0.0.1:" + mute.getLocalPort(),
                "--imroute.timeout=1ms",
                "--imroute.key-file=file:" + secret + " ",
                "--imroute.webhook-secret-file=file://" + secret,
                "--imroute.tenant=shop",
                "--imroute.token-claims.aud=imroute")) {
      assertEquals(Status.DOWN, app.getBean(HealthIndicator.class).health().getStatus());
      assertEquals(1, app.getBeansOfType(WebhookVerifier.class).size());
      String token = app.getBean(TokenSigner.class).token("ann");
      String claims = new String(Base64.getUrlDecoder().decode(token.split("\\.")[1]), UTF_8);
      assertTrue(claims.startsWith("{\"tenant\":\"shop\",\"aud\":\"imroute\",\"sub\":\"ann\""));
      ImrouteSockets sockets = app.getBean(ImrouteSockets.class);
      assertThrows(IllegalArgumentException.class, () -> sockets.attach("server", message -> {}));
    }
  }

  @Test
  void anOfflineAppNeedsNeitherNodesNorKeys(@TempDir Path folder) {
    try (ConfigurableApplicationContext app =
        Apps.start(
            "--imroute.offline=true",
            "--imroute.timeout=1h",
            "--imroute.key-file=" + folder.resolve("none"))) {
      ImrouteSockets sockets = app.getBean(ImrouteSockets.class);
      var sent = sockets.attach("ann", message -> {}).send("bob", "hello");
      Throwable error = assertThrows(ExecutionException.class, () -> Apps.await(sent)).getCause();
      assertEquals(Code.UNAVAILABLE, assertInstanceOf(ImrouteException.class, error).getCode());
      assertEquals(Status.UNKNOWN, app.getBean(HealthIndicator.class).health().getStatus());

      SimpleMeterRegistry meters = new SimpleMeterRegistry();
      app.getBean(MeterBinder.class).bindTo(meters);
      app.publishEvent(new SocketGapEvent("ann", null));
      assertEquals(1, meters.get("imroute.sockets").gauge().value());
      assertEquals(1, meters.get("imroute.gaps").functionCounter().count());
    }
  }

  @ParameterizedTest
  @CsvSource({
    "--imroute.stomp.enabled=true, simple broker, true",
    "--imroute.ssl.bundle=nodes, wss://, false"
  })
  void aSettingThatCannotWorkIsNamed(String setting, String need, boolean offline) {
    Exception error =
        assertThrows(
            RuntimeException.class, () -> Apps.start(setting, "--imroute.offline=" + offline));
    assertTrue(String.valueOf(error.getCause()).contains(need), error::toString);
  }

  private static Map<String, Object> offlineHealth(String... arguments) {
    String[] all = StringUtils.addStringToArray(arguments, "--imroute.offline=true");
    try (ConfigurableApplicationContext app = Apps.start(all)) {
      return app.getBean(HealthIndicator.class).health().getDetails();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "'name=shop ', ends with a space",
    "stomp.enable=true, unknown property imroute.stomp.enable",
    "ssl-bundle=nodes, unknown property imroute.ssl-bundle",
    "stomp.close-on-gap=true, without imroute.stomp.enabled=true",
    "timeout=10, imroute.timeout=10 means 10 ms"
  })
  void aDoubtfulSettingStartsWithAWarning(String setting, String cause) {
    String warning = String.valueOf(offlineHealth("--imroute." + setting).get("warning"));
    assertTrue(warning.contains(cause), warning);
  }

  @Test
  void springsOtherSpellingsAreKnown() {
    assertEquals(
        Map.of("name", "shop", "offline", true, "stomp", false),
        offlineHealth(
            "--imroute.name=shop",
            "--imroute.enabled=yes",
            "--imroute.urls[0]=ws://127.0.0.1:1",
            "--imroute.tokenLifetime=2h",
            "--imroute.token_claims.aud=imroute",
            "--imroute.stomp.enabled=off",
            "--imroute.stomp.preserveOrder=true"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "shop/a", "shop*", "${NO_SUCH_VARIABLE}"})
  void anImpossibleNameIsNamed(String name) {
    Exception error =
        assertThrows(RuntimeException.class, () -> offlineHealth("--imroute.name=" + name));
    assertTrue(String.valueOf(error).contains("imroute.name \"" + name), error::toString);
  }

  @Test
  void theNameDefaultsToThatOfTheApplication() {
    String application = "--spring.application.name=shop";
    assertEquals("shop", offlineHealth(application).get("name"));
    assertEquals("server", offlineHealth(application, "--imroute.name=server").get("name"));
    assertEquals("server", offlineHealth("--spring.application.name=").get("name"));

    Exception error =
        assertThrows(RuntimeException.class, () -> offlineHealth(application + "/eu"));
    assertTrue(String.valueOf(error).contains("application.name \"shop/eu\""), error::toString);
  }

  @Test
  void stompNeedsAName() {
    Exception error =
        assertThrows(RuntimeException.class, () -> Apps.start("--imroute.stomp.enabled=true"));
    assertTrue(String.valueOf(error).contains("set spring.application.name"), error::toString);
  }

  @Test
  void aMissingKeyFileIsNamed(@TempDir Path folder) {
    String argument = "--imroute.key-file=" + folder.resolve("none");
    Exception error = assertThrows(RuntimeException.class, () -> Apps.start(argument));
    assertTrue(String.valueOf(error).contains("cannot read imroute.key-file="), error::toString);
  }

  @ParameterizedTest
  @ValueSource(strings = {"false", "off", "no", "0"})
  void theStarterCanBeTurnedOff(String value) {
    try (ConfigurableApplicationContext app =
        Apps.start("--imroute.offline=true", "--imroute.enabled=" + value)) {
      assertEquals(0, app.getBeansOfType(ImrouteSockets.class).size());
    }
  }

  @Test
  void aSwitchThatIsNoBooleanIsNamed() {
    Exception error =
        assertThrows(RuntimeException.class, () -> offlineHealth("--imroute.stomp.enabled=ture"));
    assertTrue(String.valueOf(error.getCause()).contains("imroute.stomp.enabled"), error::toString);
  }

  @ParameterizedTest
  @CsvSource({"defaults, false", "imroute, off"})
  void theHealthIndicatorIsTurnedOffLikeSpringsOwn(String name, String value) {
    String setting = "--management.health." + name + ".enabled=" + value;
    try (ConfigurableApplicationContext app = Apps.start("--imroute.offline=true", setting)) {
      assertEquals(0, app.getBeansOfType(HealthIndicator.class).size());
    }
  }

  @Test
  void editorsFindEachProperty() throws Exception {
    Path classes =
        Path.of(
            ImrouteProperties.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    String metadata =
        Files.readString(classes.resolve("META-INF/spring-configuration-metadata.json"));
    assertTrue(metadata.contains("\"imroute.key-file\""));
    assertTrue(metadata.contains("\"imroute.stomp.enabled\""));
    String properties = metadata.substring(metadata.indexOf("\"properties\""));
    assertEquals(properties.split("\"name\"").length, properties.split("\"description\"").length);
  }
}
