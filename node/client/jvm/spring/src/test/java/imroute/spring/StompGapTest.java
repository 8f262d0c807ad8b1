package imroute.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.springframework.messaging.simp.SimpMessageHeaderAccessor;
import org.springframework.messaging.simp.SimpMessageType;
import org.springframework.messaging.support.MessageBuilder;

/** Which sessions a gap affects if its report has to wait. */
final class StompGapTest implements StompConnection.Listener {
  private final CompletableFuture<Boolean> listenerMayReturn = new CompletableFuture<>();
  private final BlockingQueue<List<String>> affected = new LinkedBlockingQueue<>();
  private final StompConnection connection =
      new StompConnection("shop", new StompDirectory(), this);
  private final StompSessions sessions =
      new StompSessions(connection.router, connection::now, false);

  @Override
  public void deliver(byte[] message, long clockOffset) {}

  @Override
  public void onGap(StompGapEvent gap) {
    listenerMayReturn.join();
  }

  @Override
  public void onMissedMessages(long time) {
    affected.add(sessions.openSince(time));
  }

  private void connect(String session) {
    var headers = SimpMessageHeaderAccessor.create(SimpMessageType.CONNECT);
    headers.setSessionId(session);
    sessions.preSend(
        MessageBuilder.createMessage(new byte[0], headers.getMessageHeaders()),
        (message, timeout) -> true);
  }

  @Test
  void aTabThatConnectsAfterTheGapStaysOpen() throws InterruptedException {
    connect("before");
    connection.report(new StompGapEvent("other", "a test"));
    connection.missedMessages();
    long noticed = connection.now();
    Apps.until(() -> connection.now() > noticed);
    connect("after");
    listenerMayReturn.complete(true);
    assertEquals(List.of("before"), affected.poll(2, TimeUnit.MINUTES));
    connection.close(0);
  }
}
