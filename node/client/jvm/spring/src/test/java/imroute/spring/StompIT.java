package imroute.spring;

import static imroute.spring.Apps.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import imroute.client.Held;
import imroute.client.Message;
import imroute.client.Recipient;
import imroute.client.SendOptions;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;
import org.springframework.context.ConfigurableApplicationContext;

/** The connection between STOMP instances, against a real node. */
final class StompIT {
  private static final class Deaf implements StompConnection.Listener {
    @Override
    public void deliver(byte[] message, long clockOffset) {}

    @Override
    public void onGap(StompGapEvent gap) {}

    @Override
    public void onMissedMessages(long time) {}
  }

  @Test
  void onlyTheReservedUserCanBeAnInstance() throws Exception {
    try (ConfigurableApplicationContext app = Apps.start("--imroute.tenant=stomp")) {
      ImrouteSockets sockets = app.getBean(ImrouteSockets.class);
      CompletableFuture<Message> hello = new CompletableFuture<>();
      Held own = sockets.holder().hold("server%stomp/test", hello::complete);
      List<Message> overheard = new CopyOnWriteArrayList<>();
      assertThrows(
          IllegalArgumentException.class, () -> sockets.attach(own.getId(), message -> {}));
      Held stranger = sockets.holder().hold("server/stomp", overheard::add);
      await(CompletableFuture.allOf(own.connected(), stranger.connected()));
      StompConnection connection = new StompConnection("server", new StompDirectory(), new Deaf());
      connection.open(sockets.holder());
      Recipient instance = Recipient.client(await(hello).getFrom());
      StompLink link = new StompLink(1, () -> {});
      link.begin(new byte[0]);

      CompletableFuture<Message> refused =
          stranger.request(instance, link.request(0), SendOptions.live().timeoutMillis(500));
      await(stranger.send(instance, ""));
      assertThrows(ExecutionException.class, () -> await(refused));
      await(own.request(instance, link.request(0), SendOptions.live()));
      assertEquals(List.of(), overheard);
      connection.close(0);
    }
  }
}
