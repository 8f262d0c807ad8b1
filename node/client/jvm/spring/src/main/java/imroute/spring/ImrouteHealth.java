package imroute.spring;

import imroute.client.ImrouteException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;

/**
 * The health indicator "imroute": up while the app has a connection to a node that accepts its
 * tokens. Spring Boot 3 and 4 have the same types for it, in different packages.
 */
final class ImrouteHealth {
  private ImrouteHealth() {}

  private static String status(Map<String, Object> details) {
    if (details.containsKey("offline")) {
      return "UNKNOWN";
    }
    return details.containsKey("node") && !details.containsKey("error") ? "UP" : "DOWN";
  }

  private static Map<String, Object> details(
      ImrouteSockets sockets,
      ImrouteOptions options,
      PropertyCheck check,
      ObjectProvider<StompBridge> stomp) {
    Map<String, Object> details = new LinkedHashMap<>();
    details.put("name", check.name);
    if (options.offline()) {
      details.put("offline", true);
    } else {
      addConnection(details, sockets);
    }
    List<String> warnings = new ArrayList<>(check.warnings());
    details.put("stomp", options.stomp().enabled());
    if (options.stomp().enabled()) {
      StompBridge bridge = stomp.getObject();
      details.put("stompSessions", bridge.sessionCount());
      details.put("stompPeers", bridge.router.otherInstances());
      warnings.addAll(bridge.warnings());
    }
    if (!warnings.isEmpty()) {
      details.put("warning", String.join(". ", warnings));
    }
    return details;
  }

  private static void addConnection(Map<String, Object> details, ImrouteSockets sockets) {
    String node = sockets.holder().getNode();
    ImrouteException error = node == null ? sockets.holder().getLastError() : sockets.refusal();
    if (node != null) {
      details.put("node", node);
    }
    if (error != null) {
      details.put("error", String.valueOf(error.getMessage()));
    }
    details.put("sockets", sockets.count());
  }

  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  @Conditional(Switches.Health.class)
  static class ForBoot3 {
    @Bean
    HealthIndicator imrouteHealthIndicator(
        ImrouteSockets sockets,
        ImrouteOptions options,
        PropertyCheck check,
        ObjectProvider<StompBridge> stomp) {
      return () -> {
        Map<String, Object> details = details(sockets, options, check, stomp);
        return Health.status(status(details)).withDetails(details).build();
      };
    }
  }

  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  @Conditional(Switches.Health.class)
  static class ForBoot4 {
    @Bean
    org.springframework.boot.health.contributor.HealthIndicator imrouteHealthContributor(
        ImrouteSockets sockets,
        ImrouteOptions options,
        PropertyCheck check,
        ObjectProvider<StompBridge> stomp) {
      return () -> {
        Map<String, Object> details = details(sockets, options, check, stomp);
        return org.springframework.boot.health.contributor.Health.status(status(details))
            .withDetails(details)
            .build();
      };
    }
  }
}
