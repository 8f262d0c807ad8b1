package imroute.apps;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.toSet;
import static org.junit.jupiter.api.Assertions.*;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import imroute.client.IdTokens;
import imroute.client.TokenSigner;
import imroute.spring.ImrouteStomp;
import java.io.File;
import java.util.*;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.junit.jupiter.api.*;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.messaging.simp.SimpMessagingTemplate;
import org.springframework.messaging.simp.user.*;
import org.springframework.web.socket.messaging.DefaultSimpUserRegistry;

/** Instances of ShopApp on Tomcat, against a node with --client-sub-is-user. */
final class ShopIT {
  private static final String INBOX = "/user/queue/inbox";
  private static final String NEWS = "/topic/news";

  private final String tenant = "t" + UUID.randomUUID().toString().substring(0, 8);
  private final List<ConfigurableApplicationContext> apps = new ArrayList<>();
  private final List<String> log = new CopyOnWriteArrayList<>();
  private final Logger logger = (Logger) LoggerFactory.getLogger("imroute");
  private final AppenderBase<ILoggingEvent> appender =
      new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
          log.add(event.getFormattedMessage());
        }
      };

  @BeforeAll
  static void keepSpringFromResettingTheLog() {
    System.setProperty("org.springframework.boot.logging.LoggingSystem", "none");
    ((Logger) LoggerFactory.getLogger("ROOT")).setLevel(ch.qos.logback.classic.Level.WARN);
  }

  @BeforeEach
  void readTheLog() {
    appender.start();
    logger.addAppender(appender);
  }

  @AfterEach
  void stopTheApps() {
    apps.forEach(ConfigurableApplicationContext::close);
    logger.detachAppender(appender);
  }

  private ConfigurableApplicationContext start(String... arguments) {
    return start(new SpringApplicationBuilder(ShopApp.class), arguments);
  }

  private ConfigurableApplicationContext start(SpringApplicationBuilder app, String... arguments) {
    app.properties("server.address=127.0.0.1", "server.port=0", "spring.main.banner-mode=off")
        .properties("spring.application.name=shop")
        .properties("imroute.stomp.enabled=true", "imroute.tenant=" + tenant);
    apps.add(app.run(arguments));
    return apps.get(apps.size() - 1);
  }

  /** {@code to} is a destination or a user. */
  private static void send(ApplicationContext app, String to, String text) {
    SimpMessagingTemplate template = app.getBean(SimpMessagingTemplate.class);
    if (to.startsWith("/")) {
      template.convertAndSend(to, text);
    } else {
      template.convertAndSendToUser(to, "/queue/inbox", text);
    }
  }

  private static void until(BooleanSupplier condition) throws InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
    while (!condition.getAsBoolean()) {
      assertTrue(System.nanoTime() < deadline, "the condition stays false");
      Thread.sleep(20);
    }
  }

  private static Health health(ApplicationContext app) {
    return requireNonNull(app.getBean("imrouteHealthContributor", HealthIndicator.class).health());
  }

  private static String warning(ApplicationContext app) {
    return String.valueOf(health(app).getDetails().getOrDefault("warning", ""));
  }

  private long linesWith(String text) {
    return log.stream().filter(line -> line.contains(text)).count();
  }

  @Test
  void twoAppsShareNothing() throws InterruptedException {
    var shop = start();
    var forum = start("--spring.application.name=forum");
    Tab ann = new Tab(shop, "ann", INBOX, NEWS);
    Tab namesake = new Tab(forum, "ann", INBOX, NEWS);
    var job = start("--spring.application.name=job", "--imroute.name=shop");
    send(job, "ann", "private");
    ann.gets("private");
    send(job, NEWS, "public");
    ann.gets("public");
    send(forum, NEWS, "of the forum");
    namesake.gets("of the forum");
    assertEquals(1, health(shop).getDetails().get("stompSessions"));
    assertEquals(1L, health(shop).getDetails().get("stompPeers"));
    assertEquals(0L, health(forum).getDetails().get("stompPeers"));
    assertEquals("", warning(shop));
  }

  @Test
  void noTurnsSharingOff() {
    var app = start("--imroute.stomp.enabled=no");
    assertEquals(false, health(app).getDetails().get("stomp"));
    assertEquals(Map.of(), app.getBeansOfType(ImrouteStomp.class));
    assertEquals("", warning(app));
  }

  @Test
  void theSharedRegistryHasAllInstances() throws InterruptedException {
    var a = start();
    Tab here = new Tab(a, "ann", INBOX);
    var b = start();
    assertNotNull(b.getBean(SimpUserRegistry.class).getUser("ann"));
    Tab there = new Tab(b, "ann", INBOX, NEWS);
    Tab bob = new Tab(b, "bob", NEWS);
    SimpUserRegistry registry = a.getBean(SimpUserRegistry.class);
    SimpSubscriptionMatcher news = each -> each.getDestination().equals(NEWS);
    until(() -> registry.findSubscriptions(news).size() == 2);

    assertEquals(2, registry.getUserCount());
    assertEquals(
        Set.of("ann", "bob"), registry.getUsers().stream().map(SimpUser::getName).collect(toSet()));
    SimpUser ann = requireNonNull(registry.getUser("ann"));
    assertNotNull(ann.getPrincipal());
    assertEquals(
        Set.of(here.session(), there.session()),
        ann.getSessions().stream().map(SimpSession::getId).collect(toSet()));
    assertEquals(ann, requireNonNull(ann.getSession(there.session())).getUser());
    send(a, "ann", "once");
    send(a, "ann", "end");
    here.gets("once", "end");
    there.gets("once", "end");

    there.unsubscribe(NEWS);
    until(() -> registry.findSubscriptions(news).size() == 1);
    bob.close();
    until(() -> registry.getUser("bob") == null && registry.findSubscriptions(news).isEmpty());
    b.close();
    until(() -> ann.getSessions().size() == 1);
  }

  /** Clients of SockJS can choose the id of another's session. */
  @Test
  void userDestinationsResolveOnlyToLocalSessions() throws InterruptedException {
    var a = start();
    Tab bob = new Tab(start(), "bob", INBOX);
    Tab eve = new Tab(a, "eve", "/queue/inbox-user" + bob.session(), NEWS);
    until(() -> a.getBean(SimpUserRegistry.class).getUser("bob") != null);
    send(a, "bob", "private");
    send(a, NEWS, "public");
    bob.gets("private");
    eve.gets("public");
  }

  @Test
  void theRegistryCanStayLocal() throws InterruptedException {
    var a = start("--imroute.stomp.shared-user-registry=off");
    Tab bob = new Tab(start(), "bob", INBOX);
    until(() -> a.getBean(ImrouteStomp.class).isOnline("bob"));
    send(a, "bob", "messages still cross");
    bob.gets("messages still cross");
    assertEquals(Set.of(), a.getBean(DefaultSimpUserRegistry.class).getUsers());
  }

  @Test
  void aRegistryThatCannotBeSharedFailsOnlyAStartWithACluster() {
    BeanPostProcessor replacer =
        new BeanPostProcessor() {
          @Override
          public Object postProcessAfterInitialization(Object bean, String name) {
            return bean instanceof SimpUserRegistry ? new DefaultSimpUserRegistry() {} : bean;
          }
        };
    Supplier<SpringApplicationBuilder> app =
        () ->
            new SpringApplicationBuilder(ShopApp.class)
                .initializers(context -> context.getBeanFactory().addBeanPostProcessor(replacer));
    Exception error = assertThrows(RuntimeException.class, () -> start(app.get()));
    String cause = NestedExceptionUtils.getMostSpecificCause(error).toString();
    assertTrue(cause.contains("shared-user-registry=false"), cause);
    assertTrue(start(app.get(), "--imroute.offline=true").isRunning());
  }

  @ParameterizedTest
  @ValueSource(strings = {"/topic/clock/**," + INBOX, "/topic/a; /topic/clock/** /queue/inbox"})
  void localDestinationsStayInTheirInstance(String patterns) throws InterruptedException {
    var a = start("--imroute.stomp.local-destinations=" + patterns);
    var b = start();
    Tab here = new Tab(a, "ann", "/topic/**", INBOX);
    Tab there = new Tab(b, "ann", "/topic/**", INBOX);
    for (var from : List.of(a, b)) {
      send(from, "/topic/clock/utc", "clock");
      send(from, "ann", "private");
      send(from, NEWS, "news");
      (from == a ? here : there).gets("clock", "private", "news");
      (from == a ? there : here).gets("news");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"topic/clock", "/topic/clock/", "/topic/clock/#"})
  void aLocalDestinationThatCannotMatchIsNamed(String pattern) {
    Exception error =
        assertThrows(
            RuntimeException.class, () -> start("--imroute.stomp.local-destinations=" + pattern));
    String cause = NestedExceptionUtils.getMostSpecificCause(error).toString();
    assertTrue(cause.contains("local-destinations has " + pattern), cause);
  }

  @Test
  void outboundInterceptorsMayDropAndReplace() throws InterruptedException {
    var app = start();
    Tab ann = new Tab(app, "ann", NEWS);
    for (String place : List.of("outbound preSend", "outbound beforeHandle")) {
      send(app, NEWS, place + " drop");
      send(app, NEWS, place + " throw");
      send(app, NEWS, "next");
      ann.gets("next");
      send(app, NEWS, place + " replace");
      ann.gets("replaced");
    }
    for (int i = 0; i < 500; i++) {
      send(app, NEWS, "outbound beforeHandle drop");
      send(app, NEWS, "m" + i);
    }
    for (int i = 0; i < 500; i++) {
      ann.gets("m" + i);
    }
  }

  @Test
  void aBeanSendsWhileItIsDestroyed() throws InterruptedException {
    Tab ann = new Tab(start(), "ann", "/topic/farewell", "/user/queue/farewell");
    start().close();
    ann.gets("to all", "to ann");
  }

  @Test
  void aTabGetsNothingFromBeforeItSubscribed() throws Exception {
    try (Link link = new Link()) {
      var a = start();
      var b = start(link.property());
      Tab early = new Tab(b, "ann", NEWS, INBOX);
      Tab late = new Tab(b, "ann");
      send(a, NEWS, "first");
      early.gets("first");
      link.cut();
      send(a, NEWS, "old");
      send(a, "ann", "old");
      Thread.sleep(2000); // more than the latency, by which instances misjudge each other's clocks
      late.subscribe(NEWS, INBOX);
      send(a, NEWS, "new");
      send(a, "ann", "new");
      link.restore();
      early.gets("old", "old", "new", "new");
      late.gets("new", "new");
      b.close();
    }
  }

  @Test
  void aGapClosesOnlyTheSocketsThatMissedMessages() throws Exception {
    try (Link link = new Link()) {
      var a = start();
      var b = start(link.property());
      var c = start("--imroute.stomp.close-on-gap=false", link.property());
      Tab atSender = new Tab(a, "ann", NEWS);
      Tab affected = new Tab(b, "bob", NEWS);
      Tab exempt = new Tab(c, "carl", NEWS);
      send(a, NEWS, "first");
      for (Tab tab : List.of(atSender, affected, exempt)) {
        tab.gets("first");
      }
      link.cut();
      for (int i = 0; i < 34; i++) {
        send(a, "/topic/large", "x".repeat(1 << 20));
      }
      link.restore();
      affected.gets("ERROR", Tab.CLOSED);
      assertEquals(1, linesWith("close-on-gap closes"));
      Tab again = new Tab(b, "bob", NEWS);
      send(a, NEWS, "last");
      for (Tab tab : List.of(atSender, again, exempt)) {
        tab.gets("last");
      }
      b.close();
      c.close();
    }
  }

  @Test
  void anIdThatTheNodeChangesIsReported() throws InterruptedException {
    TokenSigner signer =
        TokenSigner.ofFile(new File(System.getProperty("imroute.key-file")))
            .claim("tenant", tenant);
    IdTokens withoutTheClaim =
        new IdTokens() {
          @Override
          public String token(String id) {
            return signer.token(id);
          }

          @Override
          public String connectionToken(String id) {
            return signer.connectionToken(id);
          }
        };
    var app =
        start(
            new SpringApplicationBuilder(ShopApp.class)
                .initializers(context ->
                    context.getBeanFactory().registerSingleton("tokens", withoutTheClaim)));
    until(() ->
        warning(app).contains("--client-sub-is-user") && linesWith("--client-sub-is-user") == 1);
  }
}
