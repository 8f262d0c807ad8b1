package imroute.client;

import static imroute.client.Recipient.client;
import static imroute.client.Recipient.user;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What a caller learns when its message or request meets a failure. */
final class RequestsTest {
  private static final SendOptions ONCE = SendOptions.live().once();

  private final FakeNode node = new FakeNode();
  private final Imroute ann =
      Imroute.builder().url(node.url()).client("ann").timeoutMillis(Await.MILLIS).start();

  RequestsTest() throws IOException {}

  @AfterEach
  void close() {
    ann.close();
    node.close();
  }

  private static Frame fault(Frame request, int fault) {
    return new Frame("deliver")
        .put("from", "room")
        .put("re", request.getString("id"))
        .putInt("fault", fault);
  }

  @Test
  void faultsHaveTheirCodes() throws Exception {
    FakeNode.Peer peer = node.accept();
    Map<Integer, Code> codes =
        Map.of(1, Code.REFUSED, 4, Code.TIMEOUT, 90, Code.UNAVAILABLE, 91, Code.UNKNOWN);
    for (Map.Entry<Integer, Code> wanted : codes.entrySet()) {
      CompletableFuture<Message> answer = ann.request(client("room"), "now?");
      Frame request = peer.read("send");
      assertTrue(request.getBoolean("request"));
      peer.write(fault(request, wanted.getKey()));
      assertEquals(wanted.getValue(), Await.failure(answer).getCode());
      assertEquals(wanted.getKey(), Await.failure(answer).getFault());
    }
  }

  @Test
  void aDroppedRepeatSaysNothingAboutTheFirstCopy() throws Exception {
    CompletableFuture<Message> answer = ann.request(client("room"), "now?");
    FakeNode.Peer first = node.accept();
    first.read("send");
    first.cut();
    FakeNode.Peer second = node.accept();
    second.write(fault(second.read("send"), 90));
    assertEquals(Code.UNKNOWN, Await.failure(answer).getCode());
  }

  @Test
  void onceIsNotRepeated() throws Exception {
    CompletableFuture<Message> request = ann.request(client("room"), "pay", ONCE);
    CompletableFuture<Result> toUser = ann.send(user("bob"), "paid", ONCE);
    Await.result(ann.send(client("bob"), "needs no result", ONCE.ack(Ack.NONE)));
    ann.send("bob", "plain");
    FakeNode.Peer first = node.accept();
    assertTrue(first.read("send").getBoolean("once"));
    Frame withoutKind = first.read("send");
    assertTrue(withoutKind.getBoolean("once"));
    assertEquals("", withoutKind.getString("kind")); // a node refuses once for the kind user
    first.cut();
    assertEquals(Code.UNKNOWN, Await.failure(request).getCode());
    assertEquals(Code.UNKNOWN, Await.failure(toUser).getCode());
    FakeNode.Peer second = node.accept();
    Frame repeat = second.read("send");
    assertEquals("plain", repeat.getString("payload"));
    second.write(FakeNode.result(repeat, Code.DELIVERED));
  }

  @Test
  void aCallThatCloseCutsShortMayHaveTakenEffect() throws Exception {
    CompletableFuture<Result> sent = ann.send("bob", "hello");
    node.accept().read("send");
    ann.close();
    assertEquals(Code.BYE, Await.failure(sent).getCode());
    assertTrue(Await.failure(sent).isOutcomeUnknown());
    assertFalse(Await.failure(ann.send("bob", "late")).isOutcomeUnknown());
  }

  @Test
  void wrongOptionsThrow() {
    assertThrows(IllegalArgumentException.class, () -> SendOptions.stored().key(""));
    assertThrows(
        IllegalArgumentException.class,
        () -> ann.request(client("room"), "", SendOptions.stored()));
  }
}
