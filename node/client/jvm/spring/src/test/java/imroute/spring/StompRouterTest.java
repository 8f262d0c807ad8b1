package imroute.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import imroute.client.Code;
import imroute.client.ImrouteException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.springframework.messaging.MessageHeaders;
import org.springframework.util.MimeTypeUtils;

/** Routers in virtual time, on a network that loses, repeats and reorders packets. */
final class StompRouterTest {
  private static final String ALL = StompRouter.EVERYBODY;

  private final Random random = new Random(1);
  private final Map<String, App> apps = new LinkedHashMap<>();
  private final List<Runnable> network = new ArrayList<>();
  private long time;
  private double faults;
  private int maxPayload = 1 << 20;

  private final class App implements StompRouter.Host {
    final String id = "app" + apps.size();
    long skew = random.nextInt(1_000_000);
    final StompRouter router = new StompRouter(this);
    final List<String> got = new ArrayList<>();
    final List<StompGapEvent> gaps = new ArrayList<>();
    final StompDirectory directory = new StompDirectory();
    int misses;
    long sentBytes;
    long clockOffset;
    byte[] lastRequest = {};
    boolean cutOff;
    boolean hearsNoAnswers;

    App() {
      apps.put(id, this);
    }

    @Override
    public long now() {
      return time + skew;
    }

    @Override
    public void report(StompGapEvent gap) {
      gaps.add(gap);
    }

    @Override
    public void missedMessages() {
      misses++;
    }

    @Override
    public void keyAdded(String instance, String key) {
      directory.add(instance, key);
    }

    @Override
    public void keyRemoved(String instance, String key) {
      directory.remove(instance, key);
    }

    @Override
    public CompletableFuture<byte[]> request(String instance, byte[] packet) {
      lastRequest = packet;
      sentBytes += packet.length;
      CompletableFuture<byte[]> answer = new CompletableFuture<>();
      network.add(() -> carry(requireNonNull(apps.get(instance)), packet, answer));
      return answer;
    }

    void carry(App to, byte[] packet, CompletableFuture<byte[]> answer) {
      if (cutOff || to.cutOff || packet.length > maxPayload) {
        Code code = cutOff || to.cutOff ? Code.OFFLINE : Code.TOO_LARGE;
        answer.completeExceptionally(ImrouteException.of(code, ""));
        return;
      }
      if (hearsNoAnswers || random.nextDouble() < faults) {
        answer.completeExceptionally(ImrouteException.of(Code.TIMEOUT, ""));
      }
      if (random.nextDouble() < faults) {
        network.add(() -> carry(to, packet, answer));
      }
      try {
        StompRouter.Received received = to.router.receive(id, packet);
        received.messages().forEach(bytes -> to.got.add(new String(bytes, UTF_8).strip()));
        to.clockOffset = received.clockOffset();
        network.add(() -> answer.complete(received.answer()));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    void connect(String user, String session) {
      router.want(StompKeys.user(user));
      router.want(StompKeys.session(user, session));
      router.declare(StompKeys.subscription(session, "0", "/topic/news"));
    }

    void disconnect(String user, String session) {
      router.unwant(StompKeys.user(user));
      router.unwant(StompKeys.session(user, session));
      router.unwant(StompKeys.subscription(session, "0", "/topic/news"));
    }

    void publish(String key, String text) {
      router.publish(List.of(key), text.getBytes(UTF_8));
    }
  }

  private void run(long millis) {
    for (long end = time + millis; time < end; time += 20) {
      List<Runnable> due = new ArrayList<>(network);
      network.clear();
      Collections.shuffle(due, random);
      due.forEach(Runnable::run);
      for (App app : apps.values()) {
        app.router.tick();
        for (App other : apps.values()) {
          if (other != app && !other.cutOff && !app.cutOff) {
            app.router.discovered(other.id);
          }
        }
      }
    }
  }

  @RepeatedTest(20)
  void faultsWithinTheLimitsLoseNothing(RepetitionInfo seed) {
    random.setSeed(seed.getCurrentRepetition());
    faults = 0.3;
    maxPayload = 1000;
    App sender = new App();
    App withUsers = new App();
    App without = new App();
    List<String> all = new ArrayList<>();
    List<String> topics = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      apps.values().forEach(app -> app.cutOff ^= random.nextInt(10) == 0);
      withUsers.router.want("user" + i);
      sender.publish("user" + i, "u" + i);
      sender.publish(ALL, "t" + i + " ".repeat(random.nextInt(1500)));
      all.addAll(List.of("u" + i, "t" + i));
      topics.add("t" + i);
      run(random.nextInt(100));
    }
    apps.values().forEach(app -> app.cutOff = false);
    run(60_000);
    assertEquals(topics, without.got);
    assertEquals(topics, withUsers.got.stream().filter(text -> text.startsWith("t")).toList());
    assertEquals(all.stream().sorted().toList(), withUsers.got.stream().sorted().toList());
    apps.values().forEach(app -> assertEquals(List.of(), app.gaps));
  }

  @Test
  void nobodyGetsWhatPrecedesTheirArrival() {
    App a = new App();
    a.publish(ALL, "before the instance");
    run(1000);
    App b = new App();
    run(1000);
    b.cutOff = true;
    a.publish("ann", "before the user");
    run(1000);
    b.router.want("ann");
    a.publish("ann", "during the outage");
    run(20_000);
    b.cutOff = false;
    run(1000);
    assertTrue(a.router.isWantedElsewhere("ann"));
    b.router.unwant("ann");
    run(1000);
    a.publish("ann", "after the user");
    run(1000);
    assertEquals(List.of("during the outage"), b.got);
    assertFalse(a.router.isWantedElsewhere("ann"));
  }

  @Test
  void bothReportAGapAfterTheLimitOfTime() {
    App a = new App();
    App b = new App();
    b.router.want("ann");
    run(1000);
    a.hearsNoAnswers = true; // only one of the two gives up
    a.publish(ALL, "once");
    run(StompRouter.LIMIT_MILLIS + 100);
    a.hearsNoAnswers = false;
    a.publish("ann", "afterwards");
    run(1000);
    assertFalse(a.gaps.isEmpty() || b.gaps.isEmpty());
    assertEquals(List.of("once", "afterwards"), b.got);
  }

  @Test
  void bothReportAGapAfterTheLimitOfBytes() {
    App a = new App();
    App b = new App();
    run(1000);
    b.cutOff = true;
    run(3000);
    for (int i = 1; i <= 40; i++) {
      a.publish(ALL, i + " ".repeat(1 << 20));
      assertTrue(a.router.longestQueueBytes() <= StompRouter.LIMIT_BYTES);
    }
    b.cutOff = false;
    run(20_000);
    assertEquals(List.of(1, 1), List.of(a.gaps.size(), b.gaps.size()));
    assertEquals(List.of(0, 1), List.of(a.misses, b.misses));
    assertEquals(List.of("10", "40"), List.of(b.got.get(0), b.got.get(30)));
  }

  @Test
  void theOffsetFollowsAClockThatStoodStill() {
    App paused = new App();
    App b = new App();
    run(1000);
    paused.cutOff = true;
    time += 10_000;
    paused.skew -= 10_000;
    paused.cutOff = false;
    run(3000);
    paused.publish(ALL, "after the pause");
    run(100);
    long error = paused.skew - b.skew - b.clockOffset;
    assertTrue(error >= 0 && error < 100, "the offset is too low by " + error);
  }

  @Test
  void anInstanceThatStopsLeavesNoGap() {
    App a = new App();
    App job = new App();
    job.router.want("ann");
    job.publish(ALL, "last words");
    job.router.discovered(a.id);
    assertFalse(job.router.leave(0));
    run(1000);
    assertTrue(job.router.leave(0));
    assertFalse(a.router.isWantedElsewhere("ann"));
    job.cutOff = true;
    run(3 * StompRouter.LIMIT_MILLIS);
    assertEquals(List.of("last words"), a.got);
    assertEquals(List.of(), a.gaps);
  }

  @RepeatedTest(10)
  void theDirectoryFollowsTheSessionsThroughFaults(RepetitionInfo seed) {
    random.setSeed(seed.getCurrentRepetition());
    faults = 0.3;
    App a = new App();
    App b = new App();
    Set<String> online = new HashSet<>();
    for (int i = 0; i < 200; i++) {
      b.cutOff ^= random.nextInt(10) == 0;
      String user = "1:/u" + random.nextInt(20);
      if (online.add(user)) {
        b.connect(user, "2:" + user);
      } else {
        online.remove(user);
        b.disconnect(user, "2:" + user);
      }
      run(random.nextInt(50) == 0 ? StompRouter.LIMIT_MILLIS + 3000 : random.nextInt(100));
    }
    b.cutOff = false;
    run(10_000);
    assertEquals(online, Set.copyOf(a.directory.users()));
    for (String user : online) {
      StompDirectory.Session session = new StompDirectory.Session(b.id, "2:" + user);
      assertEquals(List.of(session), a.directory.sessionsOf(user));
      assertEquals(
          List.of(new StompKeys.Subscription(session.id(), "0", "/topic/news")),
          a.directory.subscriptionsOf(session));
    }
  }

  @Test
  void theDirectoryForgetsAnInstanceWhenItsMessagesAreGivenUp() {
    App a = new App();
    App b = new App();
    b.connect("ann", "s1");
    run(1000);
    b.cutOff = true;
    run(StompRouter.LIMIT_MILLIS - 3000);
    assertTrue(a.directory.has("ann"));
    assertEquals(0, a.misses);
    run(6000);
    assertEquals(List.of(), a.directory.users());
    assertEquals(List.of(), a.directory.subscriptionsOf(new StompDirectory.Session(b.id, "s1")));
    assertEquals(1, a.misses);
  }

  @Test
  void trafficDoesNotGrowWithTheSessions() {
    assertEquals(bytesOfASessionAndOfIdling(1000), bytesOfASessionAndOfIdling(10_000));
  }

  private List<Long> bytesOfASessionAndOfIdling(int sessions) {
    apps.clear();
    network.clear();
    App a = new App();
    App b = new App();
    for (int i = 0; i < sessions; i++) {
      a.connect("u" + i, "s" + i);
    }
    run(1000);
    a.sentBytes = 0;
    a.connect("ann", "new");
    run(1000);
    assertEquals(sessions + 1, b.directory.userCount());
    long ofSession = a.sentBytes;
    run(60_000);
    return List.of(ofSession, a.sentBytes - ofSession);
  }

  /** Otherwise a tab could lose a message that was published just after it subscribed. */
  @RepeatedTest(5)
  void aTimeOfAnotherInstanceIsNeverTooEarly(RepetitionInfo seed) {
    random.setSeed(seed.getCurrentRepetition());
    faults = 0.3;
    App a = new App();
    App b = new App();
    run(5000);
    for (int i = 0; i < 100; i++) {
      a.publish(ALL, "m");
      run(100);
      long lateness = a.now() - b.clockOffset - b.now();
      assertTrue(lateness >= 0 && lateness < 100, lateness + " ms");
    }
  }

  @Test
  void fuzzedPacketsFailOnlyWithAnIOException() {
    Map<String, Object> headers =
        Map.of(
            "n",
            7,
            "contentType",
            MimeTypeUtils.TEXT_PLAIN,
            "nativeHeaders",
            Map.of("a", List.of("b")));
    byte[] message = StompCodec.encode(false, new byte[3], new MessageHeaders(headers));
    int refused = 0;
    for (int i = 0; i < 2000; i++) {
      apps.clear();
      network.clear();
      App a = new App();
      App b = new App();
      run(200);
      a.router.publish(List.of(ALL), message);
      byte[] packet = Arrays.copyOf(a.lastRequest, a.lastRequest.length - random.nextInt(5) / 4);
      packet[random.nextInt(packet.length)] = (byte) random.nextInt(i % 2 == 0 ? 8 : 256);
      try {
        for (byte[] bytes : b.router.receive(a.id, packet).messages()) {
          StompCodec.decode(bytes, 0);
        }
      } catch (IOException e) {
        refused++;
      }
    }
    assertTrue(refused > 100, refused + " were refused");
  }
}
