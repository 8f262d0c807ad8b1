package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The rules of resume that depend on time-outs or on the order of two connections. */
final class ResumeTest {
  private final FakeNode node = new FakeNode();
  private final BlockingQueue<String> events = new LinkedBlockingQueue<>();

  ResumeTest() throws IOException {}

  @AfterEach
  void close() {
    node.close();
  }

  private Imroute.Builder builder() {
    Listener listener =
        new Listener() {
          @Override
          public void onMessage(Message message) {
            events.add(message.getId());
          }

          @Override
          public void onResume(boolean gap) {
            events.add("gap " + gap);
          }

          @Override
          public void onLeft(Recipient group) {
            events.add("left " + group.getName());
          }
        };
    return Imroute.builder()
        .url(node.url())
        .client("ann")
        .timeoutMillis(Await.MILLIS)
        .listener(listener);
  }

  private void deliver(FakeNode.Peer peer, String kind, int id) throws InterruptedException {
    peer.write(new Frame("deliver").put("kind", kind).putLong("instance", 7).putLong("id", id));
    assertEquals("7-" + id, Await.next(events));
  }

  private static Frame answer(FakeNode.Peer peer, String ticket) throws InterruptedException {
    Frame request = peer.read("resume");
    peer.write(new Frame("resume").put("ticket", ticket));
    return request;
  }

  private FakeNode.Peer join(Imroute client) throws Exception {
    FakeNode.Peer peer = node.accept();
    answer(peer, "a");
    CompletableFuture<?> joined = client.join("lobby");
    peer.write(FakeNode.result(peer.read("join"), Code.JOINED));
    Await.result(joined);
    return peer;
  }

  @Test
  void theCountIncludesTheLastMessagesOfTheFormerConnection() throws Exception {
    try (Imroute client = builder().start()) {
      FakeNode.Peer old = join(client);
      deliver(old, "group", 1);
      deliver(old, "user", 2);
      old.write("{'type':'goaway','code':105}");
      FakeNode.Peer next = node.accept();
      next.read("join");
      old.write("{'type':'deliver','kind':'all','instance':'7','id':'3'}");
      old.cut();
      Frame request = answer(next, "b");
      assertEquals("a", request.getString("ticket"));
      assertEquals(2, request.getLong("received"));
      assertEquals("7-3", Await.next(events));
      assertEquals("gap false", Await.next(events));
    }
  }

  @Test
  void storedMessagesWithTheLowerNumbersOfAnotherClusterAreNew() throws Exception {
    try (Imroute client = builder().start()) {
      FakeNode.Peer peer = join(client);
      for (int at : new int[] {50, 52, 7, 7, 8, 52, 53}) {
        peer.write(new Frame("deliver").put("kind", "group").putLong("seq", at).putLong("at", at));
      }
      for (String at : new String[] {"50", "52", "7", "8", "53"}) {
        assertEquals(at, Await.next(events));
      }
    }
  }

  @Test
  void aReturnWithoutATicketIsAGap() throws Exception {
    try (Imroute client = builder().start()) {
      Await.result(client.connected());
      node.accept().cut();
      answer(node.accept(), "a");
      assertEquals("gap true", Await.next(events));
    }
  }

  @Test
  void aGapThatTheListenerIgnoresIsLogged() throws Exception {
    Logger logger = Logger.getLogger("imroute");
    logger.setFilter(record -> !events.add(record.getLevel() + " " + record.getMessage()));
    try (Imroute client = builder().listener(message -> {}).start()) {
      FakeNode.Peer peer = join(client);
      Await.until(
          "the warning",
          () -> {
            peer.write(
                "{'type':'resume','ticket':'b','gap':true}"); // another test may have just logged
            return events.stream().anyMatch(line -> line.startsWith("WARNING messages may be"));
          });
    } finally {
      logger.setFilter(null);
    }
  }

  @Test
  void onlyThoseWhoTakeMessagesToManyResume() throws Exception {
    for (Imroute.Builder builder :
        List.of(builder().resume(false), Imroute.builder().url(node.url()).client("ann"))) {
      try (Imroute client = builder.start()) {
        assertFalse(node.accept().read("login").has("resume"));
        Await.result(client.connected());
      }
    }
    try (Holder holder = Holder.builder().url(node.url()).start()) {
      holder.hold("bob", HoldOptions.defaults().withoutResume().ifFree(), message -> {});
      assertFalse(node.accept().readSlot().has("resume"));
    }
  }

  @Test
  void theRequestFollowsASyncThatWaitsForTheViews() throws Exception {
    try (Imroute client = builder().syncFrom(5).start()) {
      FakeNode.Peer first = node.accept();
      answer(first, "a");
      client.inbox().observe(Runnable::run, state -> {});
      first.read("list");
      first.cut();
      FakeNode.Peer next = node.accept();
      next.read("login");
      Frame list = next.read(any -> true);
      assertEquals("list", list.type());
      next.write(FakeNode.result(list, Code.OK));
      Frame second = next.read(frame -> List.of("sync", "resume").contains(frame.type()));
      assertEquals("sync", second.type());
      assertEquals("a", next.read("resume").getString("ticket"));
    }
  }

  @Test
  void aHeldIdLeavesALoginWithoutResume() throws Exception {
    node.resumes = false;
    try (Holder holder = Holder.builder().url(node.url()).start()) {
      holder.hold("bob", message -> {});
      FakeNode.Peer peer = node.accept();
      int slot = peer.readSlot().getInt("slot");
      assertEquals(slot, peer.read("bye").getInt("slot"));
      node.resumes = true;
      assertTrue(peer.read("resume").getInt("slot") > slot);
    }
  }

  @Test
  void theRefusalOfAnOldNodeNamesTheRemedy() throws Exception {
    node.revision = 5;
    try (Imroute client = builder().start()) {
      String text =
          assertThrows(Exception.class, () -> Await.result(client.connected())).toString();
      String remedy = " is too old for this SDK: upgrade the cluster to 0.10.0 or later";
      assertTrue(text.endsWith("refused: node " + node.url() + remedy), text);
    }
  }

  @Test
  void aJoinThatIsRepeatedAfterTheRequestIsAGap() throws Exception {
    try (Imroute client = builder().start()) {
      join(client).cut();
      FakeNode.Peer next = node.accept();
      next.write(FakeNode.result(next.read("join"), Code.UNAVAILABLE));
      answer(next, "b");
      next.write(FakeNode.result(next.read("join"), Code.JOINED));
      assertEquals("gap false", Await.next(events));
      assertEquals("gap true", Await.next(events));
    }
  }

  @Test
  void joinsAndLeavesOutlastTheirTimeOut() throws Exception {
    CompletableFuture<String> token = new CompletableFuture<>();
    try (Imroute client = builder().timeoutMillis(20).token(token::get).start()) {
      client.join("left");
      client.join("private");
      assertEquals(Code.UNAVAILABLE, Await.failure(client.leave("left")).getCode());
      token.complete("eyJ");
      FakeNode.Peer peer = node.accept();
      Frame join = peer.read("join");
      assertEquals("private", join.getString("to"));
      peer.write(FakeNode.result(join, Code.FORBIDDEN));
      assertEquals("left private", Await.next(events));
    }
  }
}
