package imroute.spring;

import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * Conditions that read a boolean property as Spring binds it. ConditionalOnProperty would take
 * "no", "off" and "0" for true.
 */
final class Switches {
  private Switches() {}

  static boolean isOn(Environment environment, String property, boolean byDefault) {
    return Binder.get(environment).bind(property, Boolean.class).orElse(byDefault);
  }

  static final class Starter implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return isOn(context.getEnvironment(), "imroute.enabled", true);
    }
  }

  static final class Stomp implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return isOn(context.getEnvironment(), "imroute.stomp.enabled", false);
    }
  }

  static final class SharedRegistry implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return isOn(context.getEnvironment(), "imroute.stomp.shared-user-registry", true);
    }
  }

  /** Follows the rule of Spring Boot's own health indicators. */
  static final class Health implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      Environment environment = context.getEnvironment();
      boolean byDefault = isOn(environment, "management.health.defaults.enabled", true);
      return isOn(environment, "management.health.imroute.enabled", byDefault);
    }
  }
}
