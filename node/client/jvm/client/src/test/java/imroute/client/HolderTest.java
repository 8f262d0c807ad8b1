package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The rules of a holder that need a node which the test controls. */
final class HolderTest {
  private static final HoldOptions PATIENT = HoldOptions.defaults().finishMillis(60_000);

  private final FakeNode node = new FakeNode();

  HolderTest() throws IOException {}

  @AfterEach
  void close() {
    node.close();
  }

  private Holder.Builder builder() {
    return Holder.builder().url(node.url()).timeoutMillis(Await.MILLIS);
  }

  private static Frame deliver(long slot, long id) {
    return new Frame("deliver")
        .putInt("slot", slot)
        .put("from", "ann")
        .put("ack", "client")
        .putLong("instance", 7)
        .putLong("id", id);
  }

  private static int slotOf(FakeNode.Peer peer) throws InterruptedException {
    return peer.read(frame -> frame.type().equals("login") && frame.has("slot")).getInt("slot");
  }

  @Test
  void blockedIdsStallNoOther() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    try (Holder holder = builder().start()) {
      FakeNode.Peer peer = node.accept();
      for (int i = 0; i < 20; i++) {
        holder.hold("slow-" + i, message -> stuck.await());
        peer.write(deliver(slotOf(peer), 1));
      }
      holder.hold("quick", message -> {});
      int quick = slotOf(peer);
      for (int id = 1; id <= Channel.CREDIT / 2; id++) {
        peer.write(deliver(quick, id));
      }
      assertEquals(quick, peer.read("ack").getInt("slot"));
      assertEquals(Channel.CREDIT / 2, peer.read("credit").getInt("credit"));
      stuck.countDown();
    }
  }

  @Test
  void noHandlerBeginsAfterTheLoss() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    BlockingQueue<String> calls = new LinkedBlockingQueue<>();
    Listener room =
        new Listener() {
          @Override
          public void onMessage(Message message) throws InterruptedException {
            calls.add(message.getId());
            stuck.await();
          }

          @Override
          public void onEnded(ImrouteException reason) {
            calls.add("ended");
          }
        };
    try (Holder holder = builder().fenced().start()) {
      Held held = holder.hold("room", room);
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(deliver(slot, 1));
      peer.write(deliver(slot, 2));
      assertEquals("7-1", Await.next(calls));
      assertTrue(held.isHeld());

      peer.cut();
      Await.result(held.ended());
      assertFalse(held.isHeld());
      stuck.countDown();
      assertEquals("ended", Await.next(calls));
    }
  }

  @Test
  void aLeaseThatIsNotRenewedEndsTheIds() throws Exception {
    node.leaseMillis = 3000;
    try (Holder holder = builder().fenced().start()) {
      Held held = holder.hold("room", message -> {});
      Await.result(held.connected());
      node.leaseMillis = 0; // the node still answers, as one without a lease of its own does
      assertEquals(Code.LEASE_LOST, Await.result(held.ended()).getCode());
    }
  }

  @Test
  void theLaterOfTwoEarlyHoldsWins() throws Exception {
    CompletableFuture<String> token = new CompletableFuture<>();
    try (Holder holder = builder().token(token::get).start()) {
      Held first = holder.hold("bob", message -> {});
      Held second = holder.hold("bob", message -> {});
      assertEquals(Code.REPLACED, Await.failure(first.connected()).getCode());
      token.complete("eyJ");
      Await.result(second.connected());
      assertSame(second, holder.find("bob"));
      Await.result(second.release());
      Await.until("the id to be forgotten", () -> holder.size() == 0);
    }
  }

  @Test
  void theLoginsOfOneIdDoNotOverlap() throws Exception {
    node.welcomesSlots = false;
    try (Holder holder = builder().start()) {
      holder.hold("bob", message -> {});
      FakeNode.Peer peer = node.accept();
      int first = slotOf(peer);
      holder.hold("bob", message -> {});
      holder.hold("carol", message -> {});
      assertEquals("carol", peer.read("login").getString("client"));
      peer.write(new Frame("kick").putInt("slot", first).putInt("code", Code.BYE.getNumber()));
      assertEquals("bob", peer.read("login").getString("client"));
    }
  }

  @Test
  void aUserWhoLeavesBeforeTheWelcomeStillSends() throws Exception {
    CompletableFuture<String> token = new CompletableFuture<>();
    try (Holder holder = builder().token(token::get).start()) {
      Held bob = holder.hold("bob", PATIENT, message -> {});
      CompletableFuture<Result> sent = bob.send("ann", "last words");
      bob.release();
      token.complete("eyJ");
      FakeNode.Peer peer = node.accept();
      assertTrue(peer.read(frame -> frame.has("slot")).getBoolean("if_free"));
      Frame send = peer.read("send");
      peer.write(deliver(send.getInt("slot"), 1));
      peer.read("ack"); // its sender may be leaving too, and wait for this
      peer.write(FakeNode.result(send, Code.DELIVERED));
      Await.result(sent);
      assertEquals(Code.BYE, Await.result(bob.ended()).getCode());
    }
  }

  @Test
  void aBacklogDelaysNoAnswer() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    try (Holder holder = builder().start()) {
      Held bob = holder.hold("bob", message -> stuck.await());
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      for (int id = 1; id <= Channel.CREDIT; id++) {
        peer.write(deliver(slot, id));
      }
      CompletableFuture<Message> answer = bob.request(Recipient.client("ann"), "now?");
      peer.read("credit");
      answer.cancel(false);
      stuck.countDown();
      peer.write(new Frame("kick").putInt("slot", slot).putInt("code", Code.KICKED.getNumber()));
    }
  }

  private static Frame request(long slot, long id, int millis) {
    return deliver(slot, id).put("ack", "owner").putInt("timeout_ms", millis);
  }

  /** Answers the holder's next answer, so that no call waits, and returns its request and fault. */
  private static String answerOf(FakeNode.Peer peer) throws InterruptedException {
    Frame answer = peer.read("send");
    peer.write(FakeNode.result(answer, Code.DELIVERED));
    return answer.getString("re") + ": " + answer.getInt("fault");
  }

  /** Returns when the holder has read all that the node has written. */
  private static void flush(FakeNode.Peer peer) throws InterruptedException {
    peer.write(new Frame("start").put("to", "of no kind"));
    peer.read("start");
  }

  @Test
  void anExpiredRequestIsNotBegun() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    BlockingQueue<Message> begun = new LinkedBlockingQueue<>();
    try (Holder holder = builder().start()) {
      holder.hold("room", waitsFor(stuck, begun));
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(deliver(slot, 1));
      peer.write(request(slot, 2, 1));
      peer.write(request(slot, 3, 3_600_000));
      flush(peer);
      long read = Loop.now();
      Await.until("the end of the second one's grace", () -> Loop.now() > read + 252);
      stuck.countDown();
      assertEquals(Long.MAX_VALUE, Await.next(begun).getMillisLeft());
      Message third = Await.next(begun);
      assertEquals("7-3", third.getId());
      assertTrue(third.getMillisLeft() > 0 && third.getMillisLeft() < 3_600_000 - 250);
    }
  }

  @Test
  void aCancelledRequestIsNotBegun() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    BlockingQueue<Message> begun = new LinkedBlockingQueue<>();
    try (Holder holder = builder().start()) {
      holder.hold("device", waitsFor(stuck, begun));
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(deliver(slot, 1));
      peer.write(request(slot, 2, 60_000));
      peer.write(cancellation(slot, 5, 2));
      peer.write(cancellation(slot, 6, 3));
      peer.write(cancellation(slot, 1, 4).put("from", "eve").putLong("instance", 8));
      peer.write(request(slot, 3, 60_000));
      peer.write(request(slot, 4, 60_000));
      flush(peer);
      stuck.countDown();
      assertEquals("7-1", Await.next(begun).getId());
      assertEquals("7-4", Await.next(begun).getId());
    }
  }

  private static Frame cancellation(long slot, long id, long request) {
    Frame answer = deliver(slot, id).put("ack", "owner").putLong("re", request);
    return answer.putLong("re_instance", 7).putInt("fault", Faults.CANCELLED);
  }

  @Test
  void aCallerCancelsItsRequest() throws Exception {
    try (Holder holder = builder().start()) {
      Held bob = holder.hold("bob", message -> {});
      FakeNode.Peer peer = node.accept();
      Recipient device = Recipient.client("device");
      CompletableFuture<Message> answer = bob.request(device, "unlock", SendOptions.live());
      String id = peer.read("send").getString("id");
      answer.cancel(false);
      assertEquals(id + ": 92", answerOf(peer));

      SendOptions tooLong = SendOptions.live().timeoutMillis(60_001);
      Exception refusal =
          assertThrows(IllegalArgumentException.class, () -> bob.request(device, "", tooLong));
      assertEquals("timeoutMillis is 60001: at most 60000", refusal.getMessage());
    }
  }

  @Test
  void aRefusedMessageIsNotAcknowledged() throws Exception {
    Listener device =
        message -> {
          if (message.getId().equals("7-1")) {
            message.fail(502, "broken pipe");
          }
        };
    try (Holder holder = builder().start()) {
      holder.hold("device", device);
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(deliver(slot, 1));
      peer.write(deliver(slot, 2));
      assertEquals("1: 502", answerOf(peer));
      assertEquals(2, peer.read("ack").getLong("id"));
    }
  }

  @Test
  void waitingRequestsKeepNoTakerOut() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    BlockingQueue<Message> begun = new LinkedBlockingQueue<>();
    try (Holder holder = builder().fenced().start()) {
      holder.hold("device", waitsFor(stuck, begun));
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(request(slot, 1, 60_000));
      Await.next(begun);
      peer.write(request(slot, 2, 60_000));
      peer.write(deliver(slot, 3));
      Frame sealed = new Frame("goaway").putInt("slot", slot).putInt("handover", 8);
      peer.write(sealed.putInt("timeout_ms", 3_600_000));
      Frame wanted = new Frame("pong").putInt("slot", slot).putInt("handover", 9);
      peer.write(wanted.putInt("timeout_ms", 150));
      assertEquals("2: 90", answerOf(peer));
      assertEquals(3, peer.read("deliver").getLong("id"));
      peer.read(frame -> frame.getInt("handover") == 7);
      stuck.countDown();
      peer.cut();
    }
    assertNull(begun.poll());
  }

  private static Listener waitsFor(CountDownLatch latch, BlockingQueue<Message> begun) {
    return message -> {
      begun.add(message);
      latch.await();
    };
  }

  @ParameterizedTest
  @ValueSource(strings = {"seal", "kick", "cut"})
  void aFailedIdAnswersItsRequests(String ending) throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    Listener fails =
        message -> {
          stuck.await();
          throw new AssertionError("poison");
        };
    try (Holder holder = builder().fenced().onError(error -> {}).start()) {
      Held room = holder.hold("room", fails);
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(request(slot, 1, 3_600_000));
      peer.write(request(slot, 2, 3_600_000));
      flush(peer);
      stuck.countDown();
      assertEquals("1: 1", answerOf(peer));
      assertEquals("2: 90", answerOf(peer));
      switch (ending) {
        case "seal" -> {
          peer.write(new Frame("goaway").putInt("slot", slot).putInt("handover", 8));
          assertEquals(slot, peer.read("bye").getInt("slot"));
        }
        case "kick" ->
            peer.write(new Frame("kick").putInt("slot", slot).putInt("code", Code.BYE.getNumber()));
        default -> peer.cut();
      }
      assertEquals(Code.INTERNAL, Await.result(room.ended()).getCode());
    }
  }

  @Test
  void aBacklogDoesNotCostTheState() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    CompletableFuture<Boolean> begun = new CompletableFuture<>();
    CompletableFuture<Boolean> saved = new CompletableFuture<>();
    Listener room =
        new Listener() {
          @Override
          public void onMessage(Message message) throws InterruptedException {
            begun.complete(true);
            stuck.await();
          }

          @Override
          public void onFinish() {
            saved.complete(true);
          }
        };
    try (Holder holder = builder().fenced().start()) {
      holder.hold("room", room);
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(deliver(slot, 1));
      Await.result(begun);
      peer.write(request(slot, 2, 3_600_000));
      peer.write(new Frame("goaway").putInt("slot", slot).putInt("handover", 8)); // no time is left
      assertEquals("2: 90", answerOf(peer)); // although the listener is stuck
      stuck.countDown();
      peer.read(frame -> frame.getInt("handover") == 7);
      assertTrue(saved.isDone());
      peer.cut();
    }
  }

  @Test
  void aStuckListenerIsReported() throws Exception {
    CountDownLatch stuck = new CountDownLatch(1);
    BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();
    Holder.Builder builder = builder().fenced().onError(errors::add);
    builder.stuckMillis = 30;
    try (Holder holder = builder.start()) {
      holder.hold("room", message -> stuck.await());
      FakeNode.Peer peer = node.accept();
      int slot = slotOf(peer);
      peer.write(deliver(slot, 1));
      for (int i = 0; i < 3; i++) {
        assertEquals(slot, peer.read(frame -> frame.getInt("handover") == 12).getInt("slot"));
      }
      assertEquals("timeout: the listener of room is stuck", Await.next(errors).getMessage());
      assertNull(errors.poll());
      stuck.countDown();
      peer.cut();
    }
  }

  @Test
  void aClosedHolderHoldsNothing() throws Exception {
    Holder holder = builder().start();
    holder.close();
    Held late = holder.hold("bob", message -> {});
    assertEquals(Code.BYE, Await.failure(late.connected()).getCode());
    assertEquals(Code.BYE, Await.failure(late.send("ann", "hello")).getCode());
    assertNull(holder.find("bob"));
  }
}
