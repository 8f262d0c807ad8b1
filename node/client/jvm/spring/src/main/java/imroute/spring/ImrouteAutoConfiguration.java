package imroute.spring;

import imroute.client.Holder;
import imroute.client.IdTokens;
import imroute.client.TokenSigner;
import imroute.client.WebhookVerifier;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;

/** Makes the starter's beans from the properties. */
@AutoConfiguration
@ConditionalOnProperty(name = "imroute.enabled", matchIfMissing = true)
@EnableConfigurationProperties(ImrouteProperties.class)
@Import({ImrouteHealth.ForBoot3.class, ImrouteHealth.ForBoot4.class})
public class ImrouteAutoConfiguration {
  @Bean
  @ConditionalOnProperty("imroute.key-file")
  @ConditionalOnMissingBean(IdTokens.class)
  TokenSigner imrouteTokenSigner(ImrouteProperties properties) {
    TokenSigner signer =
        TokenSigner.of(read("imroute.key-file", properties.keyFile()))
            .lifetimeMillis(properties.tokenLifetime().toMillis())
            .claim("tenant", properties.tenant());
    for (Map.Entry<String, String> claim : properties.tokenClaims().entrySet()) {
      signer = signer.claim(claim.getKey(), claim.getValue());
    }
    return signer;
  }

  @Bean
  @ConditionalOnProperty("imroute.webhook-secret-file")
  @ConditionalOnMissingBean
  WebhookVerifier imrouteWebhookVerifier(ImrouteProperties properties) {
    return new WebhookVerifier(read("imroute.webhook-secret-file", properties.webhookSecretFile()));
  }

  @Bean
  ImrouteSockets imrouteSockets(
      ImrouteProperties properties,
      ObjectProvider<IdTokens> tokens,
      ObjectProvider<ImrouteCustomizer> customizers) {
    Holder.Builder builder =
        Holder.builder()
            .urls(properties.urls())
            .name(properties.name())
            .tenant(properties.tenant())
            .timeoutMillis(properties.timeout().toMillis())
            .ack(properties.ack())
            .onError(ImrouteAutoConfiguration::log);
    tokens.ifAvailable(source -> builder.tokens(withServerRights(source, properties.name())));
    customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
    return new ImrouteSockets(builder.start(), properties);
  }

  /** The app itself may also send to all, and to a prefix. */
  private static IdTokens withServerRights(IdTokens tokens, String name) {
    if (!(tokens instanceof TokenSigner signer)) {
      return tokens;
    }
    TokenSigner forServer = signer.allow("send", List.of("*"));
    return id -> (id.startsWith(name + "/") ? forServer : signer).token(id);
  }

  private static void log(Throwable error) {
    if (error instanceof IOException) {
      ImrouteSockets.LOG.debug("a user's socket failed", error); // users go away all the time
    } else {
      ImrouteSockets.LOG.warn("imroute: " + error.getMessage(), error);
    }
  }

  private static String read(String property, @Nullable String file) {
    try {
      return Files.readString(Path.of(file == null ? "" : file));
    } catch (IOException e) {
      throw new IllegalStateException("cannot read " + property + "=" + file, e);
    }
  }
}
