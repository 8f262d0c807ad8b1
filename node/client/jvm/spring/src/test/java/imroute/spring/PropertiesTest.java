package imroute.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import imroute.client.TokenSigner;
import imroute.client.WebhookVerifier;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.context.ConfigurableApplicationContext;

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
                "--imroute.key-file=" + secret,
                "--imroute.webhook-secret-file=" + secret,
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
  void aMissingKeyFileIsNamed(@TempDir Path folder) {
    String argument = "--imroute.key-file=" + folder.resolve("none");
    Exception error = assertThrows(RuntimeException.class, () -> Apps.start(argument));
    assertTrue(String.valueOf(error).contains("cannot read imroute.key-file="), error::toString);
  }

  @Test
  void theStarterCanBeTurnedOff() {
    try (ConfigurableApplicationContext app = Apps.start("--imroute.enabled=false")) {
      assertEquals(0, app.getBeansOfType(ImrouteSockets.class).size());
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
    int properties = ImrouteProperties.class.getRecordComponents().length;
    assertEquals(properties, metadata.split("\"description\"").length - 1);
  }
}
