package imroute.spring;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/** Gives an app without imroute.name its spring.application.name, so that two apps differ. */
final class DefaultName implements BeanPostProcessor {
  static final String OWN = "imroute.name";
  static final String APPLICATION = "spring.application.name";

  private final Environment environment;

  DefaultName(Environment environment) {
    this.environment = environment;
  }

  /** Returns the property from which the name comes, or "" if the app has neither. */
  static String source(Environment environment) {
    if (Binder.get(environment).bind(OWN, String.class).isBound()) {
      return OWN;
    }
    return applicationName(environment).isBlank() ? "" : APPLICATION;
  }

  private static String applicationName(Environment environment) {
    return Binder.get(environment).bind(APPLICATION, String.class).orElse("");
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String beanName) {
    if (!(bean instanceof ImrouteProperties bound) || !source(environment).equals(APPLICATION)) {
      return bean;
    }
    return new ImrouteProperties(
        bound.enabled(),
        bound.urls(),
        bound.keyFile(),
        applicationName(environment),
        bound.tenant(),
        bound.timeout(),
        bound.ack(),
        bound.tokenLifetime(),
        bound.tokenClaims(),
        bound.webhookSecretFile());
  }
}
