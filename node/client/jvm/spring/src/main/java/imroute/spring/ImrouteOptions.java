package imroute.spring;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Further properties. A new component would change the public record {@link ImrouteProperties}.
 *
 * @param resume Whether attached sockets get the group messages that they miss during a broken
 *     connection. Where that is impossible, the app gets a SocketGapEvent.
 * @param offline Whether to run without a cluster, for tests. All beans exist, STOMP works within
 *     the instance, and calls to the cluster fail at once.
 */
@ConfigurationProperties("imroute")
record ImrouteOptions(
    @DefaultValue("false") boolean resume,
    @DefaultValue("false") boolean offline,
    @DefaultValue Ssl ssl,
    @DefaultValue Stomp stomp) {

  /**
   * TLS to the nodes.
   *
   * @param bundle Name of the SSL bundle for addresses with wss.
   */
  record Ssl(@Nullable String bundle) {}

  /**
   * Spring's simple broker.
   *
   * @param enabled Whether the simple brokers of all instances share their messages.
   * @param preserveOrder Whether to turn on the broker's preservePublishOrder. Without it, Spring
   *     reorders messages that arrive together.
   */
  record Stomp(
      @DefaultValue("false") boolean enabled, @DefaultValue("true") boolean preserveOrder) {}
}
