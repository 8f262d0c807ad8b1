package imroute.spring;

import static imroute.spring.Apps.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import imroute.client.Code;
import imroute.client.Held;
import imroute.client.ImrouteException;
import imroute.client.Message;
import imroute.client.Recipient;
import imroute.client.SendOptions;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.context.ConfigurableApplicationContext;

/** The starter against a real node. A test in Go starts it, and sets the system properties. */
final class SocketsIT {
  private static final int USERS = 5000;

  private static final class Socket implements UserSocket {
    final List<String> texts = new CopyOnWriteArrayList<>();
    final CompletableFuture<Code> closed = new CompletableFuture<>();

    @Override
    public void write(Message message) {
      texts.add(message.getText());
    }

    @Override
    public void close(ImrouteException reason) {
      closed.complete(reason.getCode());
    }
  }

  private static ImrouteSockets sockets(ConfigurableApplicationContext app) {
    return app.getBean(ImrouteSockets.class);
  }

  private static Code failure(CompletableFuture<?> call) {
    Throwable cause = assertThrows(ExecutionException.class, () -> await(call)).getCause();
    return cause instanceof ImrouteException error ? error.getCode() : Code.UNRECOGNIZED;
  }

  @Test
  void aUserMovesToAnotherInstance() throws Exception {
    Socket first = new Socket();
    Socket second = new Socket();
    try (ConfigurableApplicationContext a = Apps.start("--imroute.tenant=move")) {
      try (ConfigurableApplicationContext b = Apps.start("--imroute.tenant=move")) {
        await(sockets(a).attach("ann", first).join("lobby"));
        assertEquals(1, await(sockets(b).send(Recipient.group("lobby"), "one")).getCount());
        assertEquals(List.of("one"), first.texts); // the result follows the write

        await(sockets(b).attach("ann", second).connected());
        assertEquals(Code.REPLACED, await(first.closed));
        await(sockets(a).send(Recipient.user("ann"), "two"));
        await(sockets(a).send(Recipient.prefix("an"), "three"));
        assertEquals(List.of("two", "three"), second.texts);
      }
      assertEquals(Code.BYE, second.closed.getNow(Code.OK));
      assertEquals(Code.OFFLINE, failure(sockets(a).send(Recipient.client("ann"), "four")));
    }
  }

  @Test
  void aFailedWriteIsNotDelivered() throws Exception {
    try (ConfigurableApplicationContext app = Apps.start("--imroute.tenant=failure")) {
      UserSocket broken =
          message -> {
            throw new IOException("broken pipe");
          };
      await(sockets(app).attach("ann", broken).connected());
      SendOptions brief = SendOptions.live().timeoutMillis(300);
      CompletableFuture<?> sent = sockets(app).server().send(Recipient.client("ann"), "hi", brief);
      assertNotEquals(Code.UNRECOGNIZED, failure(sent));
    }
  }

  @Test
  void aWrongKeyStopsTheStart(@TempDir Path folder) throws Exception {
    Path key = folder.resolve("key");
    Files.writeString(key, Base64.getEncoder().encodeToString(new byte[32]));
    Exception error =
        assertThrows(RuntimeException.class, () -> Apps.start("--imroute.key-file=" + key));
    assertTrue(String.valueOf(error.getCause()).contains("check imroute.key-file"));
  }

  @Test
  void healthIsDownWhileTheKeyIsRefused(@TempDir Path folder) throws Exception {
    String right = Files.readString(Path.of(System.getProperty("imroute.key-file", "")));
    Path key = Files.writeString(folder.resolve("key"), right);
    try (ConfigurableApplicationContext app = Apps.start("--imroute.key-file=" + key)) {
      HealthIndicator indicator = app.getBean(HealthIndicator.class);
      Files.writeString(key, Base64.getEncoder().encodeToString(new byte[32]));
      Apps.until(() -> {
        sockets(app)
            .attach("rotated", message -> {})
            .connected()
            .handle((done, error) -> true)
            .join();
        return indicator.health().getStatus().equals(Status.DOWN);
      });
      Files.writeString(key, right);
      Apps.until(() -> indicator.health().getStatus().equals(Status.UP));
    }
  }

  @Test
  void stalledSocketsDelayNoOther() throws Exception {
    CompletableFuture<Boolean> unblock = new CompletableFuture<>();
    try (ConfigurableApplicationContext app = Apps.start("--imroute.tenant=stalled")) {
      AtomicInteger writing = new AtomicInteger();
      UserSocket stalled =
          message -> {
            writing.incrementAndGet();
            await(unblock);
          };
      List<CompletableFuture<?>> joins = new ArrayList<>();
      for (int i = 0; i < 1100; i++) {
        joins.add(sockets(app).attach("user-" + i, stalled).join("feed"));
      }
      await(CompletableFuture.allOf(joins.toArray(CompletableFuture<?>[]::new)));
      sockets(app).send(Recipient.group("feed"), "news");
      Apps.until(() -> writing.get() == joins.size());
      Held ann = sockets(app).attachAsync("ann", CompletableFuture::completedFuture);
      assertEquals(1, await(ann.send("ann", "hello")).getCount());
      unblock.complete(true);
    }
  }

  private static long heap() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  private static void forAllUsers(IntFunction<CompletableFuture<?>> call) throws Exception {
    List<CompletableFuture<?>> batch = new ArrayList<>();
    for (int user = 1; user <= USERS; user++) {
      batch.add(call.apply(user));
      if (user % 500 == 0) {
        await(CompletableFuture.allOf(batch.toArray(CompletableFuture<?>[]::new)));
        batch.clear();
      }
    }
  }

  /** Each user has a token, is in a group, and has sent and received a message. */
  @Test
  void anAttachedUserTakesLittleHeapAndNoThread() throws Exception {
    try (ConfigurableApplicationContext app = Apps.start("--imroute.tenant=crowd")) {
      ImrouteSockets sockets = sockets(app);
      await(sockets.attach("first", message -> {}).send("first", "loads the classes"));
      long before = heap();
      List<Held> users = new ArrayList<>();
      forAllUsers(user -> {
        users.add(sockets.attach("user-" + user, message -> {}));
        return users.get(user - 1).join("room-" + user / 100);
      });
      forAllUsers(user -> users.get(user - 1).send("user-" + (user % USERS + 1), "hello"));
      long each = (heap() - before) / USERS;
      System.out.println("an attached user takes " + each + " bytes of heap");
      assertTrue(each < 2304, each + " bytes");
      long deadline = System.nanoTime() + 120_000_000_000L;
      while (ownThreads() > 4) { // workers that a pause of the machine has added end when idle
        assertTrue(System.nanoTime() < deadline, ownThreads() + " threads");
        Thread.sleep(50);
      }
    }
  }

  private static long ownThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("imroute"))
        .count();
  }
}
