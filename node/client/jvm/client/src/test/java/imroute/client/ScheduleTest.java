package imroute.client;

import static imroute.client.Recipient.user;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.junit.jupiter.api.Test;

/** ChatIT schedules messages at a real node. */
final class ScheduleTest {
  @Test
  void aNodeThatWouldIgnoreTheDueTimeGetsNothing() throws Exception {
    try (FakeNode node = new FakeNode();
        Imroute ann = Imroute.builder().url(node.url()).client("ann").start()) {
      FakeNode.Peer peer = node.accept();
      SendOptions later = SendOptions.stored().schedule("close", 1);
      assertEquals(Code.REFUSED, Await.failure(ann.send(user("bob"), "later", later)).getCode());
      ann.send("bob", "now");
      assertEquals("now", peer.read("send").getString("payload"));
    }
  }

  @Test
  void keyAndTimeAreRequired() {
    assertThrows(IllegalArgumentException.class, () -> SendOptions.stored().schedule("", 1));
    assertThrows(IllegalArgumentException.class, () -> SendOptions.stored().schedule("k", 0));
    assertThrows(IllegalArgumentException.class, () -> SendOptions.stored().unschedule(""));
  }
}
