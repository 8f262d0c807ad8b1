package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What many ids cost a holder, and how they stay independent of each other. */
final class ManyIdsTest {
  private final FakeNode node = new FakeNode();

  ManyIdsTest() throws IOException {}

  @AfterEach
  void close() {
    node.close();
  }

  private Holder.Builder builder() {
    return Holder.builder().url(node.url()).timeoutMillis(Await.MILLIS).onError(error -> {});
  }

  private static int[] hold(Holder holder, FakeNode.Peer peer, int count, Listener listener)
      throws InterruptedException {
    int[] slots = new int[count];
    for (int i = 0; i < count; i++) {
      holder.hold("user-" + Shared.random(), listener);
    }
    for (int i = 0; i < count; i++) {
      slots[i] = peer.readSlot().getInt("slot");
    }
    return slots;
  }

  private static Frame bundle(long id, int... slots) {
    return new Frame("deliver")
        .put("kind", "group")
        .put("to", "lobby")
        .put("ack", "client")
        .putLong("instance", 7)
        .putLong("id", id)
        .put("payload", "x".repeat(1024))
        .putSlots(slots);
  }

  /** Reads frames of a type until they have named so many slots, each once. Returns their count. */
  private static int framesFor(FakeNode.Peer peer, String type, int slots)
      throws InterruptedException {
    Set<Integer> named = new HashSet<>();
    int frames = 0;
    for (; named.size() < slots; frames++) {
      Frame frame = peer.read(type);
      int bytes = BinaryForm.encode(frame).size();
      int[] numbers = frame.has("slot") ? new int[] {frame.getInt("slot")} : frame.takeSlots();
      assertTrue(bytes <= 40 + 4 * numbers.length, bytes + " bytes");
      Arrays.stream(numbers).forEach(number -> assertTrue(named.add(number)));
    }
    return frames;
  }

  @ParameterizedTest
  @ValueSource(ints = {200, 2000})
  void aBundleIsDecodedOnceAndSettledTogether(int members) throws Exception {
    BlockingQueue<String> texts = new LinkedBlockingQueue<>();
    try (Holder holder = builder().start()) {
      FakeNode.Peer peer = node.accept();
      int[] slots = hold(holder, peer, members, message -> texts.add(message.getText()));
      for (int copy = 1; copy <= Channel.CREDIT / 2; copy++) {
        long began = Loop.now();
        peer.write(bundle(1, slots));
        int frames = framesFor(peer, copy < Channel.CREDIT / 2 ? "ack" : "credit", members);
        // One frame, and one more for each 10 ms that a busy machine needs.
        assertTrue(frames <= 2 + (Loop.now() - began) / 10, frames + " frames");
      }
      assertEquals(members, texts.size());
      texts.forEach(text -> assertSame(texts.peek(), text));
    }
  }

  @Test
  void onlyTheMemberThatFailedGetsARepeat() throws Exception {
    AtomicInteger good = new AtomicInteger();
    AtomicInteger bad = new AtomicInteger();
    AsyncListener failsOnce =
        message ->
            bad.incrementAndGet() == 1
                ? CompletableFuture.failedStage(new IOException())
                : CompletableFuture.completedStage("");
    try (Holder holder = builder().start()) {
      FakeNode.Peer peer = node.accept();
      int first = hold(holder, peer, 1, message -> good.incrementAndGet())[0];
      int second = hold(holder, peer, 1, failsOnce)[0];
      peer.write(bundle(1, first, 999, second));
      assertEquals("[" + first + "]", Arrays.toString(peer.read("ack").takeSlots()));
      peer.write(bundle(1, first, second));
      framesFor(peer, "ack", 2);
      assertEquals(List.of(1, 2), List.of(good.get(), bad.get()));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {200, 2000})
  void stalledWritesTakeNoThreads(int stalled) throws Exception {
    CompletableFuture<String> written = new CompletableFuture<>();
    AtomicInteger begun = new AtomicInteger();
    AsyncListener socket =
        message -> {
          begun.incrementAndGet();
          return written;
        };
    long threads = threadsOfTheSdk();
    try (Holder holder = builder().start()) {
      FakeNode.Peer peer = node.accept();
      int[] slots = hold(holder, peer, stalled, socket);
      int[] healthy = hold(holder, peer, 1, message -> {});
      peer.write(bundle(1, slots));
      peer.write(bundle(2, slots).put("ack", ""));
      Await.until("all writes to begin", () -> begun.get() >= stalled);
      peer.write(bundle(3, healthy));
      assertEquals(3, peer.read("ack").getLong("id"));
      Await.until("few threads", () -> threadsOfTheSdk() <= threads + 16);
      assertEquals(stalled, begun.get());
      written.complete("");
      framesFor(peer, "ack", stalled);
      Await.until("the second message", () -> begun.get() == 2 * stalled);
    }
  }

  /**
   * Leaves out those of OkHttp, which starts many on a busy machine and keeps them for a minute.
   */
  private static long threadsOfTheSdk() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("imroute-"))
        .count();
  }

  /** A socket whose writes never complete. */
  private static final class Stalled implements AsyncListener {
    final CompletableFuture<Code> closed = new CompletableFuture<>();

    @Override
    public CompletionStage<?> onMessageAsync(Message message) {
      return new CompletableFuture<>();
    }

    @Override
    public void onEnded(ImrouteException reason) {
      closed.complete(reason.getCode());
    }
  }

  @Test
  void aStalledIdThatFillsTheBacklogEnds() throws Exception {
    Holder.Builder builder = builder();
    builder.maxIncoming = 20_000;
    Stalled socket = new Stalled();
    try (Holder holder = builder.start()) {
      FakeNode.Peer peer = node.accept();
      int[] stalled = hold(holder, peer, 1, socket);
      int[] healthy = hold(holder, peer, 1, message -> {});
      for (int id = 1; id <= 30; id++) {
        peer.write(bundle(id, stalled));
      }
      peer.write(bundle(31, healthy));
      assertEquals(31, peer.read("ack").getLong("id"));
      assertEquals(Code.SLOW_READER, Await.result(socket.closed));
    }
  }

  @Test
  void aBlockedCallLosesItsQueueAndASmallQueueStays() throws Exception {
    Holder.Builder builder = builder();
    builder.maxIncoming = 40_000;
    CompletableFuture<String> written = new CompletableFuture<>();
    AsyncListener slow = message -> written;
    AsyncListener blocked = message -> CompletableFuture.completedFuture(written.get());
    try (Holder holder = builder.start()) {
      FakeNode.Peer peer = node.accept();
      peer.write(bundle(1, hold(holder, peer, 1, slow)));
      int[] large = hold(holder, peer, 1, blocked);
      int[] healthy = hold(holder, peer, 1, message -> {});
      for (int id = 2; id <= 40; id++) {
        peer.write(bundle(id, large));
      }
      peer.write(bundle(41, healthy));
      assertEquals(41, peer.read("ack").getLong("id"));
      assertEquals(2, holder.size());
      written.complete("");
      peer.read(frame -> frame.type().equals("ack") && frame.getLong("id") == 1);
    }
  }

  @Test
  void aStalledWriteDoesNotHideTheEndOfItsId() throws Exception {
    Stalled socket = new Stalled();
    try (Holder holder = builder().start()) {
      holder.hold("bob", HoldOptions.defaults().finishMillis(50), socket);
      FakeNode.Peer peer = node.accept();
      int slot = peer.readSlot().getInt("slot");
      peer.write(bundle(1, slot).put("ack", ""));
      peer.write(bundle(2, slot).put("ack", ""));
      peer.write("{'type':'kick','code':101,'slot':" + slot + "}");
      assertEquals(Code.REPLACED, Await.result(socket.closed));
    }
  }

  @Test
  void aSlowSocketGetsItsMessagesAfterTheEndOfItsId() throws Exception {
    AtomicInteger written = new AtomicInteger();
    AsyncListener socket =
        message -> {
          Thread.sleep(40);
          return CompletableFuture.completedFuture(written.incrementAndGet());
        };
    try (Holder holder = builder().start()) {
      holder.hold("bob", HoldOptions.defaults().finishMillis(2000), socket);
      FakeNode.Peer peer = node.accept();
      int slot = peer.readSlot().getInt("slot");
      for (int id = 1; id <= 60; id++) {
        peer.write(bundle(id, slot).put("ack", ""));
      }
      peer.write("{'type':'kick','code':101,'slot':" + slot + "}");
      Await.until("all messages", () -> written.get() == 60);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {640, 6400})
  void membersShareWhatTheyRemember(int members) {
    Shared shared = new Shared(builder(), 1);
    Set<Repeats> records = new HashSet<>();
    for (int i = 0; i < members; i++) {
      Repeats.Reader member = shared.repeatsOf("group:lobby").newReader();
      assertFalse(member.contains(7, 1));
      member.add(7, 1);
      assertTrue(member.contains(7, 1));
      records.add(member.record());
    }
    assertEquals(members / 64, records.size());
  }

  @Test
  void aSharedRecordKeepsItsActiveSenders() {
    Repeats.Reader seen = new Repeats().newReader();
    Random random = new Random(1);
    long last = 0;
    for (int round = 1; round <= 20; round++) {
      long before = last;
      for (int i = 1 + random.nextInt(1500); i > 0; i--) {
        seen.add(7, ++last);
      }
      seen.record().age(round);
      seen.record().age(round); // as each of its readers does
      for (long id = Math.max(1, before - 5); id <= last; id++) {
        assertEquals(id > last - 1024, seen.contains(7, id));
      }
    }
  }

  @Test
  void idsThatDoNotFitGoToFurtherNodes() throws Exception {
    try (FakeNode second = new FakeNode();
        FakeNode third = new FakeNode();
        Holder holder = builder().url(second.url(), third.url()).start()) {
      List.of(node, second, third).forEach(each -> each.capacity.set(5));
      List<Held> ids = new ArrayList<>();
      for (int i = 0; i < 15; i++) {
        ids.add(holder.hold("user-" + i, message -> {}));
      }
      for (Held id : ids) {
        Await.result(id.connected()); // no login is left for an id that moves
      }
      assertTrue(ids.stream().allMatch(Held::isHeld));
    }
  }

  @Test
  void aDrainedConnectionStaysUntilTheNextHasTheKinds() throws Exception {
    try (Holder holder = builder().fenced().start()) {
      holder.declare(IdKind.of("room-*", id -> message -> {}));
      FakeNode.Peer old = node.accept();
      old.write(FakeNode.result(old.read("declare"), Code.OK));
      old.write("{'type':'goaway','code':105}");
      FakeNode.Peer next = node.accept();
      Frame declare = next.read("declare");
      old.write("{'type':'start','to':'room-1'}");
      assertEquals("start", old.read(frame -> !frame.type().equals("ping")).type());
      next.write(FakeNode.result(declare, Code.OK));
      old.read("bye");
    }
  }

  @Test
  void aKindWithSyncAsksBeforeEachStoredMessage() throws Exception {
    node.answersSync = false;
    Listener listener = message -> message.fail(1, "attempt " + message.getAttempt());
    try (Holder holder = builder().fenced().start()) {
      holder.declare(IdKind.of("job-*", id -> listener).sync(3));
      FakeNode.Peer peer = node.accept();
      Frame declare = peer.read("declare");
      assertTrue(declare.getBoolean("keep"));
      peer.write(FakeNode.result(declare, Code.OK).putInt("count", 1));
      peer.write("{'type':'start','to':'job-1'}");
      Frame sync = peer.read("sync");
      assertEquals(3, sync.getInt("limit"));
      int slot = sync.getInt("slot");
      peer.write(new Frame("reset").putInt("slot", slot).putInt("count", 1));
      for (int at = 1; at <= 2; at++) {
        Frame deliver = new Frame("deliver").putInt("slot", slot).put("from", "shop");
        deliver.putLong("instance", 7).putLong("id", at).putLong("epoch", 99);
        peer.write(deliver.put("to", "job-1").putLong("seq", at).putLong("at", at));
      }
      for (Code code : new Code[] {Code.GONE, Code.OK}) {
        Frame begin = peer.read(frame -> frame.getInt("handover") == 31);
        peer.write(FakeNode.result(begin, code).putInt("slot", slot).putInt("count", 2));
      }
      Frame end = peer.read(frame -> frame.getInt("handover") == 32);
      assertEquals(2, end.getLong("at"));
      assertEquals(Code.REFUSED, end.code());
      assertEquals("attempt 2", end.getString("text"));
    }
  }

  @Test
  void aLoginSaysWhetherItHidesTheSender() throws Exception {
    HoldOptions hides = HoldOptions.defaults().hidesSender().withoutResume();
    HoldOptions shows = HoldOptions.defaults().showsSender().hidesSender();
    for (HoldOptions options : new HoldOptions[] {hides, shows}) {
      try (Holder holder = builder().start()) {
        holder.hold("bob", options, message -> {});
        assertEquals(options == hides, node.accept().readSlot().has("hides_sender"));
      }
    }
  }

  @Test
  void aLoginSaysHowLongItHasWaited() throws Exception {
    CompletableFuture<String> token = new CompletableFuture<>();
    try (Holder holder = builder().token(token::get).start()) {
      holder.hold("bob", HoldOptions.defaults().syncLimit(1000).syncFrom(5), message -> {});
      long held = Loop.now();
      Await.until("time to pass", () -> Loop.now() >= held + 20);
      token.complete("eyJ");
      FakeNode.Peer peer = node.accept();
      Frame login = peer.readSlot();
      assertTrue(login.getInt("age_ms") >= 20 && login.has("sent"));
      assertEquals(1000, peer.read("sync").getInt("limit"));
    }
  }
}
