package imroute.spring;

import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.web.client.RestTemplateBuilder;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.http.client.SimpleClientHttpRequestFactory;
import org.springframework.util.ClassUtils;

/**
 * Keeps the starter's OkHttp out of the app's REST clients. Up to 3.3, Spring Boot prefers it to
 * the JDK's client, and calls then time out after 10 s. This is no auto-configuration, because
 * OkHttp is also on the class path when the starter is turned off.
 */
final class RestClients implements ApplicationContextInitializer<ConfigurableApplicationContext> {
  private static final String PACKAGE = "org.springframework.boot.web.client.";
  private static final String DETECTOR = PACKAGE + "ClientHttpRequestFactories";

  @Override
  public void initialize(ConfigurableApplicationContext context) {
    if (!Switches.isOn(context.getEnvironment(), "imroute.restore-rest-client", true)) {
      return;
    }
    ClassLoader loader = context.getClassLoader();
    if (ClassUtils.isPresent(DETECTOR, loader)) {
      detectWithoutOkHttp(ClassUtils.resolveClassName(DETECTOR, loader));
    } else if (ClassUtils.isPresent(PACKAGE + "RestTemplateBuilder", loader)) {
      context.getBeanFactory().addBeanPostProcessor(new ForBoot2());
    }
  }

  /**
   * Spring Boot 3 looks for HTTP clients once, when this class is initialized, and asks the
   * thread's class loader. The answer is valid for every builder, also for those that are no beans.
   */
  private static void detectWithoutOkHttp(Class<?> detector) {
    Thread thread = Thread.currentThread();
    ClassLoader usual = thread.getContextClassLoader();
    thread.setContextClassLoader(new WithoutOkHttp(usual));
    try {
      Class.forName(detector.getName(), true, detector.getClassLoader());
    } catch (ClassNotFoundException | LinkageError e) {
      ImrouteSockets.LOG.debug("cannot keep OkHttp out of the app's REST clients", e);
    } finally {
      thread.setContextClassLoader(usual);
    }
  }

  private static final class WithoutOkHttp extends ClassLoader {
    WithoutOkHttp(ClassLoader parent) {
      super(parent);
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
      if (name.startsWith("okhttp3.")) {
        throw new ClassNotFoundException(name);
      }
      return super.loadClass(name, resolve);
    }
  }

  /** Spring Boot 2.7 looks for a client at each use of a builder, so only beans can be changed. */
  static final class ForBoot2 implements BeanPostProcessor {
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      return bean instanceof RestTemplateBuilder builder && detectsOkHttp(builder)
          ? builder.requestFactory(SimpleClientHttpRequestFactory.class)
          : bean;
    }

    /** A builder has no getter for the client that the app has chosen. */
    private static boolean detectsOkHttp(RestTemplateBuilder builder) {
      try {
        if (new DirectFieldAccessor(builder).getPropertyValue("requestFactory") != null) {
          return false;
        }
        Object factory = builder.buildRequestFactory();
        return factory != null
            && factory.getClass().getSimpleName().equals("OkHttp3ClientHttpRequestFactory");
      } catch (RuntimeException | LinkageError e) {
        // The app may never use RestTemplate, and have a version of Apache's client that doesn't
        // fit.
        ImrouteSockets.LOG.debug("cannot find out which client RestTemplate uses", e);
        return false;
      }
    }
  }
}
