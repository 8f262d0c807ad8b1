package imroute.spring;

import imroute.client.Holder;
import imroute.client.IdTokens;
import imroute.client.TokenSigner;
import imroute.client.WebhookVerifier;
import java.io.File;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.DependsOn;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;

/** Makes the starter's beans from the properties. */
@AutoConfiguration
@Conditional(Switches.Starter.class)
@EnableConfigurationProperties({ImrouteProperties.class, ImrouteOptions.class})
@Import({ImrouteHealth.ForBoot3.class, ImrouteHealth.ForBoot4.class, ImrouteMetrics.class})
public class ImrouteAutoConfiguration {
  /** A class of its own, because other apps need not have spring-messaging. */
  @Conditional(Switches.Stomp.class)
  static class Stomp {
    @Bean
    @Conditional(Switches.SharedRegistry.class)
    static BeanPostProcessor imrouteUserRegistryInstaller() {
      return new StompUserRegistry.Installer();
    }

    @Bean(StompBridge.BEAN)
    StompBridge imrouteStomp(
        ConfigurableApplicationContext context,
        ImrouteSockets sockets,
        ImrouteProperties properties,
        ImrouteOptions options) {
      return new StompBridge(context, sockets, properties, options);
    }
  }

  @Bean
  static BeanPostProcessor imrouteDefaultName(Environment environment) {
    return new DefaultName(environment);
  }

  @Bean
  @ConditionalOnProperty("imroute.key-file")
  @ConditionalOnMissingBean(IdTokens.class)
  TokenSigner imrouteTokenSigner(ImrouteProperties properties, ImrouteOptions options) {
    TokenSigner key =
        lacksFile(options, properties.keyFile())
            ? TokenSigner.of(randomSecret())
            : open("imroute.key-file", properties.keyFile(), TokenSigner::ofFile);
    TokenSigner signer =
        key.lifetimeMillis(properties.tokenLifetime().toMillis())
            .claim("tenant", properties.tenant());
    for (Map.Entry<String, String> claim : properties.tokenClaims().entrySet()) {
      signer = signer.claim(claim.getKey(), claim.getValue());
    }
    return signer;
  }

  @Bean
  @ConditionalOnProperty("imroute.webhook-secret-file")
  @ConditionalOnMissingBean
  WebhookVerifier imrouteWebhookVerifier(ImrouteProperties properties, ImrouteOptions options) {
    String file = properties.webhookSecretFile();
    return lacksFile(options, file)
        ? new WebhookVerifier(randomSecret())
        : open("imroute.webhook-secret-file", file, WebhookVerifier::ofFile);
  }

  @Bean
  PropertyCheck imroutePropertyCheck(
      ApplicationContext context, ImrouteProperties properties, ImrouteOptions options) {
    return new PropertyCheck(context, properties, options);
  }

  @Bean
  @DependsOn("imroutePropertyCheck")
  ImrouteSockets imrouteSockets(
      ImrouteProperties properties,
      ImrouteOptions options,
      ApplicationContext context,
      ObjectProvider<IdTokens> tokens,
      ObjectProvider<ImrouteCustomizer> customizers) {
    Holder.Builder builder =
        Holder.builder()
            .urls(properties.urls())
            .name(properties.name())
            .tenant(properties.tenant())
            .timeoutMillis(properties.timeout().toMillis())
            .ack(properties.ack())
            .resume(options.resume())
            .onError(ImrouteAutoConfiguration::log);
    tokens.ifAvailable(source -> builder.tokens(withServerRights(source, properties.name())));
    String bundle = options.ssl().bundle();
    if (bundle != null && !bundle.isEmpty() && !options.offline()) {
      builder.okHttp(ImrouteTls.client(context, bundle, properties.urls()));
    }
    customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
    if (options.offline()) {
      keepOffline(builder);
    }
    return new ImrouteSockets(builder.start(), properties, options.offline(), context);
  }

  /** A holder dials only once it has a token. */
  private static void keepOffline(Holder.Builder builder) {
    builder.timeoutMillis(1).onError(error -> {});
    builder.token(() -> {
      throw new IOException("imroute.offline is set");
    });
  }

  /**
   * The app itself may also send to all, and to a prefix. Its id for STOMP must stay as it is under
   * --client-sub-is-user, which is what keeps people from getting an id of that user.
   */
  private static IdTokens withServerRights(IdTokens tokens, String name) {
    if (!(tokens instanceof TokenSigner signer)) {
      return tokens;
    }
    TokenSigner forServer = signer.allow("send", List.of("*"));
    TokenSigner forStomp = signer.claim("imroute_sub", "id");
    return new IdTokens() {
      @Override
      public String token(String id) {
        if (id.startsWith(name + StompConnection.USER_SUFFIX + "/")) {
          return forStomp.token(id);
        }
        return (id.startsWith(name + "/") ? forServer : signer).token(id);
      }

      @Override
      public String connectionToken(String id) {
        return signer.connectionToken(id);
      }
    };
  }

  private static void log(Throwable error) {
    if (error instanceof IOException) {
      ImrouteSockets.LOG.debug("a user's socket failed", error); // users go away all the time
    } else {
      ImrouteSockets.LOG.warn("imroute: " + error.getMessage(), error);
    }
  }

  /** Tests need none of production's secrets. */
  private static boolean lacksFile(ImrouteOptions options, @Nullable String file) {
    return options.offline() && (file == null || !fileAt(file).canRead());
  }

  /** Also takes a path with "file:", as Spring's own properties do. */
  private static File fileAt(String path) {
    File literal = new File(path);
    return literal.exists() ? literal : new File(path.strip().replaceFirst("^file:", ""));
  }

  private static String randomSecret() {
    byte[] secret = new byte[32];
    new SecureRandom().nextBytes(secret);
    return Base64.getEncoder().encodeToString(secret);
  }

  private static <T> T open(String property, @Nullable String file, Function<File, T> reader) {
    try {
      return reader.apply(fileAt(file == null ? "" : file));
    } catch (IllegalArgumentException e) {
      throw new IllegalStateException("cannot read " + property + "=" + file, e);
    }
  }
}
