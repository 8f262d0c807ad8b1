package imroute.client;

import static imroute.client.Recipient.group;
import static imroute.client.Recipient.service;
import static imroute.client.Recipient.user;
import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The calls that no scenario makes, against a real node. A test in Go starts it. */
final class ChatIT {
  private final TokenSigner signer;
  private final List<Imroute> clients = new ArrayList<>();

  ChatIT() throws IOException {
    String keys = Files.readString(Path.of(System.getProperty("imroute.key-file")));
    signer = TokenSigner.of(keys).claim("tenant", "t" + Long.toHexString(Shared.random()));
  }

  private Imroute connect(String id, Imroute.Builder builder) throws Exception {
    TokenSigner own = id.equals("echo") ? signer.allow("join", List.of("service:echo")) : signer;
    builder.url(url()).client(id).token(() -> own.token(id)).timeoutMillis(Await.MILLIS);
    Imroute client = builder.start();
    clients.add(client);
    Await.result(client.connected());
    return client;
  }

  private Imroute connect(String id) throws Exception {
    return connect(id, Imroute.builder());
  }

  @AfterEach
  void close() {
    clients.forEach(Imroute::close);
  }

  private static BlockingQueue<ThreadState> observe(MessageThread thread) {
    BlockingQueue<ThreadState> states = new LinkedBlockingQueue<>();
    thread.observe(Runnable::run, states::add);
    return states;
  }

  private static void storeForBob(Imroute from, int first, int last) throws Exception {
    List<CompletableFuture<Result>> stored = new ArrayList<>();
    for (int i = first; i <= last; i++) {
      stored.add(from.store(user("bob"), "m" + i));
    }
    Await.result(CompletableFuture.allOf(stored.toArray(CompletableFuture<?>[]::new)));
  }

  private static ThreadState awaitRange(BlockingQueue<ThreadState> states, long first, long last)
      throws Exception {
    List<Long> range = LongStream.rangeClosed(first, last).boxed().toList();
    return Await.next(
        states,
        s -> !s.isStale() && s.getMessages().stream().map(Message::getSeq).toList().equals(range));
  }

  @Test
  void aScheduledMessageWaitsUntilItIsDue() throws Exception {
    Imroute ann = connect("ann");
    Imroute bob = connect("bob");
    BlockingQueue<ThreadState> states = observe(bob.inbox().thread(user("ann")));
    long due = System.currentTimeMillis() + 200;
    SendOptions stored = SendOptions.stored();
    Await.result(ann.send(user("bob"), "removed", stored.schedule("a", due + 3_600_000)));
    assertEquals(1, Await.result(ann.send(user("bob"), "", stored.unschedule("a"))).getCount());
    Await.result(ann.send(user("bob"), "due", stored.schedule("b", due)));
    assertEquals("due", awaitRange(states, 1, 1).getMessages().get(0).getText());
    assertTrue(System.currentTimeMillis() >= due);
  }

  @Test
  void aReopenedThreadBeginsEmptyWhileConnected() throws Exception {
    storeForBob(connect("ann"), 1, 2);
    Imroute bob = connect("bob");
    MessageThread thread = bob.inbox().thread(user("ann"));
    BlockingQueue<ThreadState> states = new LinkedBlockingQueue<>();
    Subscription first = thread.observe(Runnable::run, states::add);
    awaitRange(states, 1, 2);
    first.close();

    // An observer skips states while it is slow, so the loop waits until it has seen the first one.
    CompletableFuture<ThreadState> shown = new CompletableFuture<>();
    bob.loop.post(() -> {
      thread.observe(Runnable::run, shown::complete);
      bob.loop.post(() -> shown.orTimeout(Await.MILLIS, TimeUnit.MILLISECONDS).join());
    });
    assertTrue(Await.result(shown).getMessages().isEmpty());
  }

  @Test
  void aThreadKeepsItsRangeThroughOutages() throws Exception {
    Imroute ann = connect("ann");
    storeForBob(ann, 1, 80);
    Imroute bob = connect("bob", Imroute.builder().restAfterMillis(1));
    MessageThread thread = bob.inbox().thread(user("ann"));
    thread.openAt(35);
    BlockingQueue<ThreadState> states = observe(thread);
    assertTrue(awaitRange(states, 6, 65).hasNewer());

    bob.setInBackground(true);
    Await.next(states, ThreadState::isStale);
    Await.result(ann.recall(user("bob"), 6));
    bob.setInBackground(false);
    Await.next(states, state -> !state.isStale() && shows(state, Message::isRecalled));
    thread.loadNewer();
    assertFalse(awaitRange(states, 6, 80).hasNewer());

    bob.setInBackground(true);
    Await.next(states, ThreadState::isStale);
    storeForBob(ann, 81, 120);
    bob.setInBackground(false);
    assertTrue(awaitRange(states, 6, 120).hasMore());
  }

  @Test
  void aThreadLoadsEarlierMessagesAndMarksThemRead() throws Exception {
    Imroute ann = connect("ann");
    storeForBob(ann, 1, 40);

    MessageThread thread = connect("bob").inbox().thread(user("ann"));
    BlockingQueue<ThreadState> states = observe(thread);
    ThreadState first = Await.next(states, state -> !state.isLoading());
    assertEquals(30, first.getMessages().size());
    assertEquals(40, requireNonNull(first.getConversation()).getUnread());
    assertTrue(first.hasMore());
    thread.loadMore();
    ThreadState all = Await.next(states, state -> state.getMessages().size() == 40);
    assertEquals("m1", all.getMessages().get(0).getText());
    assertFalse(all.hasMore());
    Await.result(thread.markRead());
    Await.next(states, state -> requireNonNull(state.getConversation()).getUnread() == 0);
    assertEquals(40, requireNonNull(Await.result(ann.conversation(user("bob")))).getSeen());
  }

  @Test
  void theTotalCountsConversationsThatAreNotLoadedOrMuted() throws Exception {
    try (Holder holder = Holder.builder().url(url()).tokens(signer).start()) {
      List<CompletableFuture<Result>> stored = new ArrayList<>();
      SendOptions patient = SendOptions.stored().timeoutMillis(Await.MILLIS);
      for (int i = 0; i < 55; i++) {
        stored.add(holder.hold("u" + i, message -> {}).send(user("bob"), "hi", patient));
      }
      Await.result(CompletableFuture.allOf(stored.toArray(CompletableFuture<?>[]::new)));
    }
    Imroute bob = connect("bob");
    BlockingQueue<InboxState> states = new LinkedBlockingQueue<>();
    bob.inbox().observe(Runnable::run, states::add);
    assertEquals(50, Await.next(states, s -> s.getUnread() == 55).getConversations().size());
    Await.result(bob.setMuted(user("u0"), true));
    Await.next(states, state -> state.getUnread() == 54);
    bob.inbox().loadMore();
    InboxState all = Await.next(states, state -> state.getConversations().size() == 55);
    assertEquals(54, all.getUnread());
    assertFalse(all.hasMore());
  }

  private static String url() {
    return System.getProperty("imroute.urls");
  }

  @Test
  void anExclusiveStreamHasOneAuthorAndCanBeStopped() throws Exception {
    SendOptions options = SendOptions.stored().key("answer").exclusive().stoppableBy("bob");
    Imroute bob = connect("bob", Imroute.builder().syncFromNow()); // the thread must add revisions
    BlockingQueue<ThreadState> states = observe(bob.inbox().thread(user("bot")));
    MessageStream stream = Await.result(connect("bot/1").stream(user("bob"), options));
    assertTrue(stream.isWon());
    stream.write("a\ud83d");
    stream.write("\ude00");
    Await.result(stream.setData("[1]"));
    Await.next(
        states, state -> shows(state, m -> m.getText().equals("a😀") && m.getData() != null));

    Await.result(bob.stop(user("bot"), stream.getSeq()));
    assertEquals(Code.STOPPED, Await.failure(stream.done()).getCode());
    Await.next(states, state -> shows(state, m -> m.isStopped() && "[1]".equals(m.getData())));
    assertTrue(Await.result(connect("bot/2").stream(user("bob"), options)).hasEnded());
  }

  private static boolean shows(ThreadState state, Predicate<Message> wanted) {
    return state.getMessages().stream().anyMatch(wanted);
  }

  @Test
  void groupsHaveMembersRostersAndReactors() throws Exception {
    Imroute ann = connect("ann");
    Imroute bob = connect("bob");
    BlockingQueue<Set<String>> online = new LinkedBlockingQueue<>();
    Await.result(ann.watchGroup("hall", online::add));
    Await.result(bob.join("hall"));
    Await.next(online, Set.of("bob")::equals);
    Await.result(bob.leave("hall"));
    Await.next(online, Set::isEmpty);

    Await.result(ann.joinPersistently("team"));
    Await.result(bob.joinPersistently("team"));
    Result stored = Await.result(ann.store(group("team"), "hello"));
    long seq = stored.getSeq();
    Await.result(bob.react(group("team"), seq, "+1"));
    assertEquals(List.of("bob"), Await.result(ann.reactors(group("team"), seq, "+1", "")));
    assertEquals("bob", Await.result(ann.roster("team", "ann")).get(0).getUser());
    Await.result(ann.editIf(group("team"), seq, stored.getAt(), "hi"));
    CompletableFuture<?> stale = ann.editIf(group("team"), seq, stored.getAt(), "ho");
    assertEquals(Code.VERSION_MISMATCH, Await.failure(stale).getCode());
    assertEquals("hi", Await.result(bob.historyAfter(group("team"), 0, 1)).get(0).getText());
    Await.result(ann.block("eve"));
    assertEquals(List.of("eve"), Await.result(ann.blocked()));
  }

  @Test
  void requestsCarryBytesAndFaults() throws Exception {
    Imroute ann = connect("ann");
    Imroute echo = connect("echo", Imroute.builder().listener(m -> m.reply(m.getBytes())));
    byte[] bytes = {0, -1, -2};
    for (Recipient to : List.of(Recipient.client("echo"), user("echo"))) {
      assertArrayEquals(bytes, Await.result(ann.request(to, bytes, SendOptions.live())).getBytes());
    }
    Await.result(echo.serve("echo", request -> request.fail(503, "closed")));
    assertEquals(503, Await.failure(ann.request(service("echo"), "")).getFault());
  }
}
