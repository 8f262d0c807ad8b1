package imroute.spring;

import java.util.List;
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
 * @param restoreRestClient Up to Spring Boot 3.3, whether Spring Boot ignores the OkHttp that the
 *     starter brings when it chooses the client of RestTemplate and RestClient. Set it to false if
 *     the app has OkHttp for that purpose.
 */
@ConfigurationProperties("imroute")
record ImrouteOptions(
    @DefaultValue("true") boolean resume,
    @DefaultValue("false") boolean offline,
    @DefaultValue("true") boolean restoreRestClient,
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
   * @param sharedUserRegistry Whether SimpUserRegistry has the users, sessions and subscriptions of
   *     all instances.
   * @param localDestinations Patterns of destinations whose messages stay in their instance, such
   *     as those of a scheduled method that runs in each instance.
   * @param closeOnGap Whether an instance that may have missed messages closes its STOMP sockets,
   *     so that their clients reconnect and reload.
   */
  record Stomp(
      @DefaultValue("false") boolean enabled,
      @DefaultValue("true") boolean preserveOrder,
      @DefaultValue("true") boolean sharedUserRegistry,
      @DefaultValue List<String> localDestinations,
      @DefaultValue("true") boolean closeOnGap) {}
}
