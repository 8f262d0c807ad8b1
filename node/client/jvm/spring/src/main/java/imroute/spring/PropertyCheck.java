package imroute.spring;

import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.context.ApplicationContext;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Finds properties that do not do what they seem to. It only warns, because an app may depend on
 * their effect.
 */
final class PropertyCheck {
  private static final ConfigurationPropertyName ROOT = ConfigurationPropertyName.of("imroute");

  final String name;
  final boolean sharesStomp;

  private final List<String> warnings = new ArrayList<>();

  PropertyCheck(ApplicationContext context, ImrouteProperties properties, ImrouteOptions options) {
    name = properties.name();
    String stomp = context.getEnvironment().getProperty("imroute.stomp.enabled", "false");
    sharesStomp = !stomp.equalsIgnoreCase("false"); // as @ConditionalOnProperty reads it
    checkName();
    checkSwitches(properties.enabled(), options.stomp());
    checkUnits(context.getEnvironment());
    checkKeys(context.getEnvironment());
    warnings.forEach(ImrouteSockets.LOG::warn);
  }

  List<String> warnings() {
    return List.copyOf(warnings);
  }

  private void checkName() {
    String subject = "imroute.name \"" + name + "\" ";
    if (name.isEmpty() || name.contains("/")) {
      throw new IllegalStateException(subject + "must not be empty or contain a /");
    }
    if (name.contains("${")) {
      warnings.add(
          subject + "has an unresolved placeholder, so all apps with that mistake share one name");
    } else if (name.matches("(?s).*[*\\p{Cntrl}].*")) {
      warnings.add(subject + "has a * or a control character, which the nodes refuse");
    } else if (name.matches("[ \"'].*|.*[ \"']")) {
      warnings.add(
          subject
              + "begins or ends with a space or a quote, so this instance shares no STOMP messages"
              + " with instances whose name lacks it");
    }
  }

  /** Spring binds "no", "off" and "0" as false, but its conditions take them for true. */
  private void checkSwitches(boolean enabled, ImrouteOptions.Stomp stomp) {
    if (!enabled) {
      warnings.add("the starter is on, because only imroute.enabled=false turns it off");
    }
    if (sharesStomp && !stomp.enabled()) {
      warnings.add("STOMP is shared, because only imroute.stomp.enabled=false turns that off");
    }
    boolean hasSettings =
        stomp.sharedUserRegistry()
            || stomp.closeOnGap()
            || !stomp.preserveOrder()
            || !stomp.localDestinations().isEmpty();
    if (!sharesStomp && hasSettings) {
      warnings.add("the properties imroute.stomp.* are ignored without imroute.stomp.enabled=true");
    }
  }

  private void checkUnits(Environment environment) {
    for (String key : List.of("imroute.timeout", "imroute.token-lifetime")) {
      String value = Binder.get(environment).bind(key, String.class).orElse("");
      if (value.matches("\\d+")) {
        warnings.add(key + "=" + value + " means " + value + " ms. Add a unit, such as s or ms");
      }
    }
  }

  /** Skips environment variables, because imctl and Kubernetes also use the prefix IMROUTE_. */
  private void checkKeys(Environment environment) {
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource keys
          && !(source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource)) {
        keys.stream()
            .filter(ROOT::isAncestorOf)
            .filter(key -> !declares(ImrouteProperties.class, ROOT, key))
            .filter(key -> !declares(ImrouteOptions.class, ROOT, key))
            .forEach(key -> warnings.add("the starter ignores the unknown property " + key));
      }
    }
  }

  /** Returns whether the key binds to a value of this type, or to a part of one, at that path. */
  private static boolean declares(
      Class<?> type, ConfigurationPropertyName path, ConfigurationPropertyName key) {
    if (!type.isRecord()) {
      return path.equals(key)
          || ((type == List.class || type == Map.class) && path.isAncestorOf(key));
    }
    for (RecordComponent each : type.getRecordComponents()) {
      String dashed = each.getName().replaceAll("[A-Z]", "-$0").toLowerCase(Locale.ROOT);
      if (declares(each.getType(), path.append(dashed), key)) {
        return true;
      }
    }
    return false;
  }
}
