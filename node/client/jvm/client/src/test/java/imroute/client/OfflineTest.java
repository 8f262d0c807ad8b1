package imroute.client;

import static imroute.client.Recipient.user;
import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import imroute.driver.MemoryStorage;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a storage keeps for whom. The sample of version 2 belongs to ann, who talks to bob. */
final class OfflineTest {
  private static final List<String> SAVED_TEXTS = List.of("größe", "edited");

  private final FakeNode node = new FakeNode();
  private final List<Imroute> clients = new ArrayList<>();
  private final Map<String, String> values = new ConcurrentHashMap<>();
  private MemoryStorage storage = new MemoryStorage(values);
  private CompletableFuture<String> token = new CompletableFuture<>();

  OfflineTest() throws IOException {}

  @AfterEach
  void close() {
    clients.forEach(Imroute::close);
    node.close();
  }

  private void useSample(int folder) throws IOException {
    useSample(folder + "/jvm-storage");
  }

  private void useSample(String path) throws IOException {
    storage.detach();
    values.clear();
    values.putAll(Storage.inFolder(new File("../../../../testdata/formats/" + path)).load());
  }

  /** Kills the former client, and returns one that has read the storage and is still offline. */
  private Imroute start(String id) throws Exception {
    storage.detach();
    for (Imroute former : clients) {
      former.shutdown();
      Await.result(former.ended());
    }
    storage = new MemoryStorage(values);
    CompletableFuture<Boolean> asked = new CompletableFuture<>();
    CompletableFuture<String> own = new CompletableFuture<>();
    token = own;
    Imroute.Builder builder = Imroute.builder().url(node.url()).client(id).listener(message -> {});
    builder.token(() -> {
      asked.complete(true);
      return own.get();
    });
    Imroute client = builder.timeoutMillis(Await.MILLIS).storage(storage).saveViews().start();
    clients.add(client);
    Await.result(asked);
    return client;
  }

  private FakeNode.Peer goOnline(Imroute client) throws Exception {
    token.complete("eyJ");
    Await.result(client.connected());
    return node.accept();
  }

  private static ThreadState thread(Imroute client, String with) throws Exception {
    return thread(client, user(with));
  }

  private static ThreadState thread(Imroute client, Recipient with) throws Exception {
    CompletableFuture<ThreadState> state = new CompletableFuture<>();
    Subscription shown = client.inbox().thread(with).observe(Runnable::run, state::complete);
    return Await.result(state.whenComplete((first, error) -> shown.close()));
  }

  private static List<String> texts(ThreadState state) {
    return state.getMessages().stream().map(Message::getText).toList();
  }

  private static List<String> unsent(ThreadState state) {
    return state.getOutbox().stream().map(Outgoing::getText).toList();
  }

  private List<String> keys(String prefix) {
    return values.keySet().stream().filter(key -> key.startsWith(prefix)).sorted().toList();
  }

  @Test
  void opensTheSampleOfVersion2() throws Exception {
    useSample(8);
    Imroute ann = start("ann/phone");
    ThreadState bob = thread(ann, "bob");
    assertTrue(bob.isStale());
    assertEquals(SAVED_TEXTS, texts(bob));
    assertEquals(1, bob.getMessages().get(0).getReactions().get(0).getCount());
    assertEquals(2, requireNonNull(bob.getConversation()).getUnread());
    assertEquals(Code.OFFLINE, requireNonNull(bob.getOutbox().get(0).getWaiting()).getCode());
    FakeNode.Peer peer = goOnline(ann);
    assertEquals("1798721501346004", peer.read("sync").getString("at"));
    assertEquals("unsent", peer.read("send").getString("payload"));
    assertEquals(2, peer.read("mark").getLong("seq"));
  }

  @Test
  void aSavedMiddleHasNewerMessages() throws Exception {
    useSample("8/jvm-middle");
    ThreadState bob = thread(start("ann-java/phone"), "bob");
    assertEquals("m80", texts(bob).get(29));
    assertTrue(bob.hasNewer());
  }

  @ParameterizedTest
  @CsvSource({
    "8/jvm-0.8.0, 1799171708728100",
    "9/jvm-0.9.0, 1799457498151100",
    "10/jvm-0.10.0, 1799544158731100"
  })
  void opensTheStorageOfARelease(String sample, String position) throws Exception {
    useSample(sample);
    Imroute ann = start("ann/phone");
    ThreadState bob = thread(ann, "bob");
    assertEquals(IntStream.rangeClosed(41, 70).mapToObj(i -> "m" + i).toList(), texts(bob));
    assertTrue(bob.hasNewer());
    assertEquals(List.of("one", "größe"), unsent(bob));
    Outgoing refused = thread(ann, Recipient.group("board")).getOutbox().get(0);
    assertEquals("refused", refused.getText());
    assertTrue(refused.isFailed());
    FakeNode.Peer peer = goOnline(ann);
    assertEquals(position, peer.read("sync").getString("at"));
    assertEquals("one", peer.read("send").getString("payload"));
  }

  /** Release 0.7.0 wrote this sample. */
  @Test
  void aRefusedMessageOfVersion2StaysRefused() throws Exception {
    useSample(7);
    Imroute ann = start("ann/phone");
    Outgoing refused = thread(ann, Recipient.group("board")).getOutbox().get(0);
    assertEquals("refused", refused.getText());
    assertTrue(refused.isFailed());
    assertEquals(List.of("one", "größe"), unsent(thread(ann, "bob")));
    FakeNode.Peer peer = goOnline(ann);
    assertEquals("1798977111420005", peer.read("sync").getString("at"));
    assertEquals("one", peer.read("send").getString("payload"));
  }

  @Test
  void aDamagedViewIsWholeOrAbsentAndSparesTheOutbox() throws Exception {
    Random random = new Random(1);
    String noise = "\"\\{}[],:09ax\0";
    for (int round = 0; round < 200; round++) {
      useSample(8);
      String key = keys(Records.VIEW).get(round % 2);
      StringBuilder value = new StringBuilder(requireNonNull(values.get(key)));
      int at = random.nextInt(random.nextBoolean() ? 80 : value.length());
      int end = at + random.nextInt(random.nextBoolean() ? 2 : value.length());
      value.replace(at, end, String.valueOf(noise.charAt(random.nextInt(noise.length()))));
      values.put(key, value.toString());

      ThreadState bob = thread(start("ann/phone"), "bob");
      Conversation row = bob.getConversation();
      assertEquals(List.of("unsent"), unsent(bob), value::toString);
      assertTrue(
          texts(bob).equals(SAVED_TEXTS) || (texts(bob).isEmpty() && row != null), value::toString);
      assertTrue(row == null || row.getUnread() == 2, value::toString);
    }
  }

  @Test
  void anAccountThatOnlyTheTokenNamesGetsNothingOfAnother() throws Exception {
    useSample(8);
    node.tenant = "other";
    Imroute namesake = start("ann/phone");
    Await.result(namesake.inbox().thread(user("bob")).enqueue("own"));
    FakeNode.Peer peer = goOnline(namesake);
    assertFalse(peer.read("sync").has("at"));
    assertEquals("own", peer.read("send").getString("payload"));
    assertEquals(List.of(), texts(thread(namesake, "bob")));
    Await.result(namesake.eraseSaved());

    node.tenant = "";
    Imroute ann = start("ann/phone");
    goOnline(ann);
    ThreadState bob = thread(ann, "bob");
    assertEquals(List.of("unsent"), unsent(bob));
    assertEquals(SAVED_TEXTS, texts(bob));
  }

  @Test
  void aFullStorageDropsViewsForTheOutbox() throws Exception {
    useSample(8);
    Imroute ann = start("ann/phone");
    storage.makeFull();
    Await.result(ann.inbox().thread(user("bob")).enqueue("second"));
    assertEquals(2, keys(Records.OUTBOX).size());
  }

  @Test
  void theFirstLoginAdoptsVersion1() throws Exception {
    useSample(6);
    goOnline(start("ann/phone"));
    Await.until(
        "an owner in each value",
        () -> values.values().stream().allMatch(value -> value.contains("\"ann/\"")));
    assertEquals(List.of(), unsent(thread(start("eve/phone"), "bob")));
    Imroute ann = start("ann/phone");
    assertEquals(List.of("one", "größe"), unsent(thread(ann, "bob")));
    assertEquals(1798707916883001L, goOnline(ann).read("sync").getLong("at"));
  }

  @Test
  void erasingWorksBeforeAndAfterTheEnd() throws Exception {
    useSample(8);
    Imroute ann = start("ann/phone");
    Await.result(ann.eraseSaved());
    Await.result(ann.inbox().thread(user("bob")).enqueue("late"));
    assertEquals(Map.of(), values);

    useSample(8);
    ann = start("ann/phone");
    ann.close();
    Await.result(ann.eraseSaved());
    assertEquals(Map.of(), values);
  }

  @Test
  void aCancelledAttemptIsInDoubtAndIsNotRepeated() throws Exception {
    Imroute ann = start("ann/phone");
    FakeNode.Peer peer = goOnline(ann);
    MessageThread bob = ann.inbox().thread(user("bob"));
    String sent = Await.result(bob.enqueue("sent"));
    peer.read("send");
    assertTrue(Await.result(bob.cancel(Await.result(bob.enqueue("queued")))));
    assertFalse(Await.result(bob.cancel(sent)));
    assertEquals(List.of(), keys(Records.OUTBOX));
    bob.enqueue("meant");
    peer.cut();
    assertEquals("meant", node.accept().read("send").getString("payload"));
  }

  @Test
  void copiesAreBounded() throws Exception {
    Imroute ann = start("ann/phone");
    FakeNode.Peer peer = goOnline(ann);
    for (int i = 0; i < 9; i++) {
      showAndClose(ann, peer, "u" + i, 1, "x");
    }
    showAndClose(ann, peer, "many", 40, "x");
    showAndClose(ann, peer, "large", 3, "x".repeat(50 << 10));
    assertEquals(0, texts(thread(ann, "u0")).size());
    assertEquals(1, texts(thread(ann, "u1")).size());
    assertEquals(30, texts(thread(ann, "many")).size());
    assertEquals(2, texts(thread(ann, "large")).size());
    Await.until("ten saved threads", () -> keys(Records.VIEW).size() == 10);
  }

  private static void showAndClose(
      Imroute client, FakeNode.Peer peer, String with, int count, String text) throws Exception {
    BlockingQueue<ThreadState> states = new LinkedBlockingQueue<>();
    Subscription shown = client.inbox().thread(user(with)).observe(Runnable::run, states::add);
    for (int i = 0; i < 2; i++) {
      Frame query = peer.read(frame -> frame.getString("to").equals(with));
      for (int seq = 1; seq <= count && query.type().equals("fetch"); seq++) {
        Frame entry = new Frame("entry").put("re", query.getString("id")).put("from", with);
        peer.write(entry.putLong("seq", seq).put("payload", text));
      }
      peer.write(FakeNode.result(query, Code.OK));
    }
    assertEquals(count, texts(Await.next(states, state -> !state.isLoading())).size());
    shown.close();
  }
}
