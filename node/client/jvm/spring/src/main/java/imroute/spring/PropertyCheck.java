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
 * Finds properties that do not do what they seem to. It refuses a name that is invalid, or that
 * other apps would have too, and warns of the other mistakes.
 */
final class PropertyCheck {
  private static final ConfigurationPropertyName ROOT = ConfigurationPropertyName.of("imroute");

  final String name;

  private final List<String> warnings = new ArrayList<>();

  PropertyCheck(ApplicationContext context, ImrouteProperties properties, ImrouteOptions options) {
    name = properties.name();
    checkName(DefaultName.source(context.getEnvironment()), options);
    checkStomp(context.getEnvironment());
    checkUnits(context.getEnvironment());
    checkKeys(context.getEnvironment());
    warnings.forEach(ImrouteSockets.LOG::warn);
  }

  List<String> warnings() {
    return List.copyOf(warnings);
  }

  private void checkName(String source, ImrouteOptions options) {
    if (source.isEmpty() && options.stomp().enabled() && !options.offline()) {
      throw new IllegalStateException(
          "imroute.stomp.enabled needs a name that no other app has: set spring.application.name"
              + " or imroute.name");
    }
    String subject = source + " \"" + name + "\" ";
    if (name.isEmpty() || name.matches("(?s).*[/*\\p{Cntrl}].*")) {
      throw new IllegalStateException(
          subject + "is empty, or has a /, a * or a control character: set another imroute.name");
    }
    if (name.contains("${")) {
      throw new IllegalStateException(
          subject + "has an unresolved placeholder: set its variable, or another imroute.name");
    }
    if (name.matches("[ \"'].*|.*[ \"']")) {
      warnings.add(
          subject
              + "begins or ends with a space or a quote, so this instance shares no STOMP messages"
              + " with instances whose name lacks it");
    }
  }

  private void checkStomp(Environment environment) {
    Binder binder = Binder.get(environment);
    if (binder.bind("imroute.stomp", ImrouteOptions.Stomp.class).isBound()
        && !binder.bind("imroute.stomp.enabled", Boolean.class).isBound()) {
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
