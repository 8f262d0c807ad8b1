package imroute.spring;

import imroute.client.Holder;
import imroute.client.Imroute;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfigureAfter;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;

/**
 * Fails the start on Spring Boot before 2.7, which would ignore the starter. Those versions read
 * auto-configurations only from spring.factories, where this one is listed. An app that imports the
 * starter's configuration or has its own client still starts.
 */
@AutoConfigureAfter(ImrouteAutoConfiguration.class)
@ConditionalOnMissingClass("org.springframework.boot.autoconfigure.AutoConfiguration")
@Conditional(Switches.Starter.class)
@ConditionalOnMissingBean({ImrouteSockets.class, Holder.class, Imroute.class})
class BootVersionCheck {
  /** Runs before the app's beans can fail for lack of the starter's. */
  @Bean
  static BeanFactoryPostProcessor imrouteBootVersionCheck() {
    return beans -> {
      throw new IllegalStateException(
          "imroute-spring-boot-starter needs Spring Boot 2.7 or later, and this app has "
              + SpringBootVersion.getVersion()
              + ". Upgrade Spring Boot, or set imroute.enabled=false to run without the starter");
    };
  }
}
