package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Which messages get a receipt. The scenarios show what senders make of it. */
final class ReceiptsTest {
  private final FakeNode node = new FakeNode();
  private final BlockingQueue<Message> messages = new LinkedBlockingQueue<>();

  ReceiptsTest() throws IOException {}

  @AfterEach
  void close() {
    node.close();
  }

  private Imroute start() throws Exception {
    Imroute client =
        Imroute.builder().url(node.url()).client("ann").listener(messages::add).start();
    Await.result(client.connected());
    return client;
  }

  private static Frame direct(int id) {
    return new Frame("deliver").put("ack", "owner").putLong("instance", 7).putLong("id", id);
  }

  /** Returns the ids of the acks that precede the next bye. */
  private static List<Long> acksBeforeBye(FakeNode.Peer peer) throws InterruptedException {
    List<Long> ids = new ArrayList<>();
    while (true) {
      Frame frame = peer.read(each -> List.of("ack", "bye").contains(each.type()));
      if (frame.type().equals("bye")) {
        return ids;
      }
      ids.add(frame.getLong("id"));
    }
  }

  @Test
  void onlyADirectMessageThatIsKeptGetsOne() throws Exception {
    try (Imroute client = start()) {
      node.accept().cut();
      FakeNode.Peer peer = node.accept();
      peer.write(direct(1));
      peer.write(direct(2).putLong("epoch", 1));
      peer.write(direct(3).put("kind", "group"));
      peer.write(direct(4).put("ack", ""));
      Await.next(messages, message -> message.getId().equals("7-4"));
      client.shutdown();
      assertEquals(List.of(1L), acksBeforeBye(peer));
    }
  }

  @Test
  void messagesThatAreReadTogetherShareOneWhichPrecedesTheBye() throws Exception {
    try (Imroute client = start()) {
      FakeNode.Peer peer = node.accept();
      client.loop.post(() -> {
        Channel channel = Objects.requireNonNull(client.session.channel());
        for (int id = 1; id <= 3; id++) {
          client.session.receive(channel, direct(id));
        }
        channel.link.bye();
      });
      assertEquals(List.of(3L), acksBeforeBye(peer));
    }
  }

  @Test
  void aClientThatIsClosingHandlesWhatItHasConfirmed() throws Exception {
    Listener slow =
        message -> {
          Thread.sleep(50);
          messages.add(message);
        };
    try (Imroute client = Imroute.builder().url(node.url()).client("ann").listener(slow).start()) {
      FakeNode.Peer peer = node.accept();
      client.send("bob", "keeps the client open");
      Frame send = peer.read("send");
      client.shutdown();
      peer.write(direct(1));
      peer.write(direct(2));
      peer.write(FakeNode.result(send, Code.DELIVERED));
      assertTrue(acksBeforeBye(peer).contains(2L));
      assertEquals(2, messages.size());
    }
  }

  @Test
  void aFencedIdConfirmsWhileItsListenerBlocks() throws Exception {
    CompletableFuture<Boolean> mayReturn = new CompletableFuture<>();
    try (Holder holder = Holder.builder().url(node.url()).fenced().start()) {
      Held room = holder.hold("room", message -> mayReturn.get());
      FakeNode.Peer peer = node.accept();
      int slot = peer.readSlot().getInt("slot");
      for (int id = 1; id <= 2; id++) {
        peer.write(direct(id).putInt("slot", slot));
        Frame receipt = peer.read("ack");
        assertEquals(id, receipt.getLong("id"));
        assertEquals(slot, receipt.getInt("slot"));
      }
      peer.write(new Frame("kick").putInt("slot", slot).putInt("code", Code.KICKED.getNumber()));
      Await.result(room.ended());
      mayReturn.complete(true);
    }
  }
}
