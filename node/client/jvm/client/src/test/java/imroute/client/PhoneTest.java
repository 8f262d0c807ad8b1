package imroute.client;

import static imroute.client.Recipient.user;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import okhttp3.OkHttpClient;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a phone needs beyond the scenarios: restarts, rest, and callbacks that misbehave. */
final class PhoneTest {
  private final FakeNode node = new FakeNode();
  private final List<Imroute> clients = new ArrayList<>();
  private final BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();

  PhoneTest() throws IOException {}

  private Imroute.Builder ann() {
    return Imroute.builder()
        .url(node.url())
        .client("ann/phone")
        .timeoutMillis(Await.MILLIS)
        .onError(errors::add);
  }

  /** Otherwise the socket closes after a second, even if OkHttp has not written the bye yet. */
  private Imroute.Builder annWhoseByeArrives() {
    Imroute.Builder builder = ann();
    builder.byeMillis = Await.MILLIS;
    return builder;
  }

  private Imroute start(Imroute.Builder builder) {
    clients.add(builder.start());
    return clients.get(clients.size() - 1);
  }

  @AfterEach
  void close() {
    clients.forEach(Imroute::close);
    node.close();
  }

  private static String live(int id, String text) {
    return "{'type':'deliver','from':'bob','instance':'7','ack':'client','id':'%d','payload':'%s'}"
        .formatted(id, text);
  }

  @Test
  void anotherStartSendsTheOutboxUnderTheSameKeys(@TempDir File folder) throws Exception {
    Imroute killed = start(ann().storage(Storage.inFolder(folder)));
    Await.result(killed.connected()); // or it would save its entries again, beside the next client
    MessageThread thread = killed.inbox().thread(user("bob"));
    thread.enqueue("one");
    Await.result(thread.enqueue("two"));
    Frame unanswered = node.accept().read("send");

    Storage storage = Storage.inFolder(folder);
    start(ann().storage(storage));
    FakeNode.Peer peer = node.accept();
    Frame repeat = peer.read("send");
    assertEquals("one", repeat.getString("payload"));
    assertEquals(unanswered.getString("instance"), repeat.getString("instance"));
    peer.write(FakeNode.result(repeat, Code.STORED).putLong("seq", 1));
    Frame second = peer.read("send");
    assertEquals("two", second.getString("payload"));
    assertNotEquals(repeat.getString("instance"), second.getString("instance"));
    peer.write(FakeNode.result(second, Code.STORED).putLong("seq", 2));
    Await.until(
        "an empty outbox",
        () -> folder.list((in, name) -> name.startsWith(Records.OUTBOX)).length == 0);
  }

  @Test
  void aRefusedMessageStaysFailedAfterARestart(@TempDir File folder) throws Exception {
    Imroute first = start(ann().storage(Storage.inFolder(folder)));
    MessageThread thread = first.inbox().thread(user("bob"));
    String key = Await.result(thread.enqueue("rude"));
    FakeNode.Peer peer = node.accept();
    peer.write(FakeNode.result(peer.read("send"), Code.FORBIDDEN));
    thread.enqueue("next");
    peer.read("send");
    Await.result(thread.enqueue("follows the failure into the storage"));

    thread = start(ann().storage(Storage.inFolder(folder))).inbox().thread(user("bob"));
    BlockingQueue<ThreadState> states = new LinkedBlockingQueue<>();
    thread.observe(Runnable::run, states::add);
    Outgoing failed = Await.next(states, s -> s.getOutbox().size() == 3).getOutbox().get(0);
    assertEquals(key, failed.getKey());
    assertTrue(failed.isFailed());
    assertEquals("next", node.accept().read("send").getString("payload"));
    thread.retry(key);
    Outgoing last = Await.next(states, s -> !s.getOutbox().get(0).isFailed()).getOutbox().get(2);
    assertEquals(key, last.getKey());
  }

  @Test
  void thePositionIsSavedOnlyAfterTheListener(@TempDir File folder) throws Exception {
    CountDownLatch inSecond = new CountDownLatch(1);
    CountDownLatch never = new CountDownLatch(1);
    Listener hangsInSecond =
        message -> {
          if (message.getSeq() == 2) {
            inSecond.countDown();
            never.await();
          }
        };
    Imroute killed = start(ann().storage(Storage.inFolder(folder)).listener(hangsInSecond));
    FakeNode.Peer peer = node.accept();
    assertTrue(peer.read("sync").getBoolean("from_now"));
    peer.write("{'type':'deliver','from':'bob','seq':'1','at':'18446744073709551610'}");
    peer.write("{'type':'deliver','from':'bob','seq':'2','at':'18446744073709551611'}");
    inSecond.await();

    start(ann().storage(Storage.inFolder(folder)).listener(message -> {}));
    assertEquals("18446744073709551610", node.accept().read("sync").getString("at"));
    never.countDown();
    killed.close();
  }

  @Test
  void thePositionStaysBeforeAFailedMessage(@TempDir File folder) throws Exception {
    CountDownLatch inFourth = new CountDownLatch(1);
    Listener failsInSecond =
        message -> {
          if (message.getSeq() == 2) {
            throw new IllegalStateException("the app's database is locked");
          }
          if (message.getSeq() == 4) {
            inFourth.countDown();
          }
        };
    Imroute first = start(ann().storage(Storage.inFolder(folder)).listener(failsInSecond));
    FakeNode.Peer peer = node.accept();
    peer.read("sync");
    for (int seq = 1; seq <= 4; seq++) {
      peer.write("{'type':'deliver','from':'bob','seq':'" + seq + "','at':'1" + seq + "'}");
    }
    inFourth.await();

    start(ann().storage(Storage.inFolder(folder)).listener(message -> {}));
    assertEquals("11", node.accept().read("sync").getString("at"));
    first.close();
  }

  @Test
  void aBacklogEndsWithClose(@TempDir File folder) throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    BlockingQueue<Long> seen = new LinkedBlockingQueue<>();
    Listener slow =
        new Listener() {
          @Override
          public void onMessage(Message message) throws InterruptedException {
            seen.add(message.getAt());
            stuck.await();
          }

          @Override
          public void onEnded(ImrouteException reason) {
            seen.add(0L);
          }
        };
    Storage storage = Storage.inFolder(folder);
    Imroute client = start(ann().storage(storage).listener(slow));
    FakeNode.Peer peer = node.accept();
    peer.read("sync");
    peer.write("{'type':'deliver','from':'bob','seq':'1','at':'11'}");
    peer.write("{'type':'deliver','from':'bob','seq':'2','at':'12'}");
    assertEquals(11, Await.next(seen));
    client.shutdown();
    Await.result(client.ended());
    stuck.countDown();
    assertEquals(0, Await.next(seen));
    start(ann().storage(storage).listener(message -> {}));
    assertEquals("11", node.accept().read("sync").getString("at"));
  }

  @Test
  void anObserverOfAClosedClientLearnsThat() throws Exception {
    Imroute client = start(ann());
    client.close();
    Await.result(client.ended()); // close waits only a few seconds
    BlockingQueue<ThreadState> thread = new LinkedBlockingQueue<>();
    BlockingQueue<InboxState> list = new LinkedBlockingQueue<>();
    client.inbox().thread(user("bob")).observe(Runnable::run, thread::add);
    client.inbox().observe(Runnable::run, list::add);
    assertNotNull(Await.next(thread).getError());
    assertNotNull(Await.next(list).getError());
  }

  @Test
  void aTokenSourceThatHangsIsReplacedAndInterrupted() throws Exception {
    CountDownLatch asked = new CountDownLatch(1);
    CompletableFuture<Boolean> interrupted = new CompletableFuture<>();
    TokenSource hangsOnce =
        () -> {
          if (asked.getCount() > 0) {
            asked.countDown();
            try {
              new CountDownLatch(1).await();
            } catch (InterruptedException e) {
              interrupted.complete(true);
            }
          }
          return "eyJ";
        };
    Imroute client = start(ann().token(hangsOnce));
    asked.await();
    client.checkNow();
    node.accept();
    assertTrue(errors.isEmpty(), "the client has waited for the source's time-out");
    client.close();
    assertTrue(Await.result(interrupted));
    assertTrue(errors.isEmpty());
  }

  @Test
  void aStorageThatFailsLosesNothingSilently(@TempDir Path folder) throws Exception {
    File notAFolder = Files.createFile(folder.resolve("file")).toFile();
    Imroute client = start(ann().storage(Storage.inFolder(notAFolder)));
    assertEquals(Code.INTERNAL, Await.failure(client.connected()).getCode());
    assertEquals(Code.INTERNAL, Await.failure(client.eraseSaved()).getCode());

    Storage full =
        new Storage() {
          @Override
          public Map<String, String> load() {
            return Map.of();
          }

          @Override
          public void put(String key, String value) throws IOException {
            throw new IOException("the disk is full");
          }

          @Override
          public void remove(String key) {}
        };
    MessageThread thread = start(ann().storage(full)).inbox().thread(user("bob"));
    assertEquals(Code.INTERNAL, Await.failure(thread.enqueue("hello")).getCode());
  }

  @Test
  void restsInTheBackgroundAndWakesForACall() throws Exception {
    Imroute client = start(annWhoseByeArrives().restAfterMillis(1));
    Await.result(client.connected());
    FakeNode.Peer first = node.accept();
    client.setInBackground(true);
    assertTrue(first.read("ping").getBoolean("background"));
    first.read("bye");
    assertEquals(Imroute.State.RESTING, client.getState());

    CompletableFuture<Result> sent = client.send("bob", "hello");
    FakeNode.Peer second = node.accept();
    Frame send = second.read("send");
    assertTrue(second.read("ping").getBoolean("background"));
    second.write(FakeNode.result(send, Code.DELIVERED));
    Await.result(sent);
    second.read("bye");

    client.setInBackground(false);
    node.accept();
    Await.until("a connection", () -> client.getState() == Imroute.State.CONNECTED);
  }

  /** The node's idle time is an hour, so nothing else would find the dead connection. */
  @Test
  void checkNowReplacesADeadConnection() throws Exception {
    Imroute client = start(ann());
    Await.result(client.connected());
    FakeNode.Peer dead = node.accept();
    Frame login = dead.read("login");
    dead.silent = true;
    client.checkNow();
    assertEquals(login.getString("instance"), node.accept().read("login").getString("instance"));
  }

  @Test
  void aListenerThatThrowsAcknowledgesNothing() throws Exception {
    BlockingQueue<String> texts = new LinkedBlockingQueue<>();
    start(
        ann()
            .listener(message -> {
              texts.add(message.getText());
              if (message.getText().equals("poison")) {
                throw new AssertionError("even an Error");
              }
            }));
    FakeNode.Peer peer = node.accept();
    peer.write(live(1, "poison"));
    peer.write(live(1, "poison"));
    peer.write(live(2, "fine"));
    assertEquals("2", peer.read("ack").getString("id"));
    assertEquals(List.of("poison", "poison", "fine"), List.copyOf(texts));
    assertEquals("even an Error", Await.next(errors).getMessage());
  }

  @Test
  void callbacksMayBlockOnOtherCalls() throws Exception {
    CompletableFuture<Imroute> self = new CompletableFuture<>();
    self.complete(start(ann().listener(message -> self.get().send("bob", "inner").get())));
    FakeNode.Peer peer = node.accept();
    CountDownLatch blocked = new CountDownLatch(1);
    for (int i = 0; i < 8; i++) { // more than the pool has at first
      self.get().send("bob", "outer").thenRun(() -> awaitQuietly(blocked));
      peer.write(FakeNode.result(peer.read("send"), Code.DELIVERED));
    }
    peer.write(live(1, "hello"));
    peer.write(FakeNode.result(peer.read("send"), Code.DELIVERED));
    assertEquals("1", peer.read("ack").getString("id"));
    blocked.countDown();
  }

  private static void awaitQuietly(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void aFailingTokenSourceIsAskedAgain() throws Exception {
    start(
        ann()
            .token(() -> {
              if (errors.isEmpty()) {
                throw new IOException("no network");
              }
              return "eyJ\n";
            }));
    assertEquals("eyJ", node.accept().read("login").getString("token"));
  }

  @Test
  void aCancelledCallIsNotSent() throws Exception {
    CompletableFuture<String> token = new CompletableFuture<>();
    Imroute client = start(ann().token(token::get));
    client.connected().cancel(false); // as Kotlin does for a cancelled coroutine
    client.send("bob", "cancelled").cancel(false);
    client.send("bob", "wanted");
    token.complete("eyJ");
    assertEquals("wanted", node.accept().read("send").getString("payload"));
    Await.result(client.connected());
  }

  @Test
  void manyLargeMessagesWaitForTheSocket() throws Exception {
    Imroute client = start(ann());
    String large = "x".repeat(1 << 20);
    for (int i = 0; i < 24; i++) { // more than the queue of OkHttp takes
      client.send("bob", large);
    }
    FakeNode.Peer peer = node.accept();
    for (int id = 1; id <= 24; id++) {
      assertEquals(id, peer.read("send").getLong("id"));
    }
    peer.cut();
  }

  private static Set<String> ownThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(Thread::getName)
        .filter(name -> name.startsWith("imroute") || name.startsWith("OkHttp http"))
        .collect(Collectors.toSet());
  }

  @Test
  void closeLeavesNoThreadAndKeepsTheAppsOkHttp() throws Exception {
    OkHttpClient http = new OkHttpClient();
    Imroute client = start(annWhoseByeArrives().okHttp(http));
    FakeNode.Peer peer = node.accept();
    peer.write(live(1, "hello"));
    peer.read("ack");
    assertFalse(ownThreads().isEmpty());

    client.close();
    peer.read("bye");
    Await.until("the end of all threads", () -> ownThreads().isEmpty());
    assertFalse(http.dispatcher().executorService().isShutdown());
    assertEquals(Code.BYE, Await.failure(client.send("bob", "late")).getCode());
    assertEquals(
        Code.BYE, Await.failure(client.inbox().thread(user("bob")).enqueue("x")).getCode());
  }

  @Test
  void aConnectionThatTheNodeClosesKeepsNoMemory() throws Exception {
    Imroute client = ann().start();
    node.accept().cut();
    node.accept();
    client.close();

    WeakReference<Imroute> closed = new WeakReference<>(client);
    client = null;
    Await.until(
        "the collection of the client",
        () -> {
          System.gc();
          return closed.get() == null;
        });
  }

  @Test
  void wrongSettingsThrow() {
    assertThrows(IllegalArgumentException.class, () -> Imroute.builder().url("chat.example.com"));
    assertThrows(IllegalArgumentException.class, () -> Imroute.builder().client("ann").start());
    assertThrows(IllegalArgumentException.class, () -> ann().client("").start());
    assertThrows(IllegalArgumentException.class, () -> ann().saveViews().start());
    assertThrows(IllegalArgumentException.class, () -> ann().timeoutMillis(0));
  }
}
