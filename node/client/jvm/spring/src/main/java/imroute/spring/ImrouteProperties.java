package imroute.spring;

import imroute.client.Ack;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties that begin with {@code imroute}.
 *
 * @param enabled Whether to connect to a cluster and to offer the starter's beans.
 * @param urls WebSocket addresses of nodes, or of a balancer before them.
 * @param keyFile File with the secret that signs login tokens: the one that the nodes have in
 *     --client-keys, or only the secret in base64. Nodes in development mode need none.
 * @param name User under which the app itself connects and sends. No real user may have it. The
 *     default is spring.application.name. Without either it is "server", and STOMP does not start.
 * @param tenant Tenant of all ids. Empty means the default tenant.
 * @param timeout Time-out of a send or another call, including the wait for a connection.
 * @param ack What the result "delivered" proves. With "client", the message was written to the
 *     recipient's socket.
 * @param tokenLifetime How long a login token is valid.
 * @param tokenClaims Further claims of each login token, such as "iss" and "aud".
 * @param webhookSecretFile File that the nodes have in --webhook-secret-file.
 */
@ConfigurationProperties("imroute")
public record ImrouteProperties(
    @DefaultValue("true") boolean enabled,
    @DefaultValue("ws://127.0.0.1:7902") List<String> urls,
    @Nullable String keyFile,
    @DefaultValue("server") String name,
    @DefaultValue("") String tenant,
    @DefaultValue("10s") Duration timeout,
    @DefaultValue("client") Ack ack,
    @DefaultValue("1h") Duration tokenLifetime,
    @DefaultValue Map<String, String> tokenClaims,
    @Nullable String webhookSecretFile) {}
