package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The rules of a holder that need a node which the test controls. */
final class HolderTest {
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
  void aClosedHolderHoldsNothing() throws Exception {
    Holder holder = builder().start();
    holder.close();
    Held late = holder.hold("bob", message -> {});
    assertEquals(Code.BYE, Await.failure(late.connected()).getCode());
    assertEquals(Code.BYE, Await.failure(late.send("ann", "hello")).getCode());
    assertNull(holder.find("bob"));
  }
}
