package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A fenced id lets its listener finish before it asks for a move. */
final class DueTest {
  private static final int MOVE = 6;
  private static final int FINISHED = 7;
  private static final int WORKING = 17;
  private static final int BEGIN = 31;
  private static final int END = 32;
  private static final int FLUSH = 33;

  private final FakeNode node = new FakeNode();
  private final Holder holder = Holder.builder().url(node.url()).fenced().start();
  private final FakeNode.Peer peer = node.accept();
  private final BlockingQueue<Long> begun = new LinkedBlockingQueue<>();
  private final BlockingQueue<Thread> threads = new LinkedBlockingQueue<>();
  private final Semaphore mayReturn = new Semaphore(0);

  DueTest() throws IOException, InterruptedException {}

  @AfterEach
  void close() {
    mayReturn.release(100);
    peer.cut();
    holder.close();
    node.close();
  }

  /** Opens an id in slot 1, and lets it begin the first of two jobs. */
  private void beginJobs(long finishMillis) throws Exception {
    Listener listener =
        message -> {
          threads.add(Thread.currentThread());
          begun.add(message.getAt());
          mayReturn.acquire();
        };
    var declared =
        holder.declare(IdKind.of("job-*", held -> listener).sync().finishMillis(finishMillis));
    peer.write(FakeNode.result(peer.read("declare"), Code.OK));
    Await.result(declared);
    peer.write("{'type':'start','to':'job-1'}");
    peer.read(frame -> frame.getInt("handover") == 3);
    peer.write("{'type':'reset','slot':1,'count':1}");
    for (int at = 1; at <= 2; at++) {
      peer.write(deliver(at).putLong("at", at).putLong("seq", at));
    }
    peer.write(FakeNode.result(expect(BEGIN), Code.OK).putInt("count", 1));
    assertEquals(1, Await.next(begun));
  }

  private static Frame deliver(long id) {
    return new Frame("deliver")
        .putInt("slot", 1)
        .put("from", "ann")
        .putLong("instance", 7)
        .putLong("id", id);
  }

  private Frame expect(int step) throws InterruptedException {
    Frame next = peer.read(frame -> frame.has("handover"));
    assertEquals(step, next.getInt("handover"));
    return next;
  }

  private void askToMove() {
    peer.write("{'type':'pong','slot':1,'handover':16}");
  }

  private void seal() {
    peer.write("{'type':'goaway','slot':1,'handover':8,'timeout_ms':60000}");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anInterruptUsesNoAttemptDuringAMove(boolean moves) throws Exception {
    beginJobs(100);
    if (moves) {
      askToMove();
      expect(WORKING);
    }
    Await.next(threads).interrupt();
    Frame end = expect(END);
    assertEquals(Code.REFUSED, end.code());
    assertEquals(moves ? "waiting" : "", end.getString("claim"));
  }

  @Test
  void anIdleIdMovesAtOnce() throws Exception {
    Await.result(holder.hold("room", message -> {}).connected());
    peer.readSlot();
    askToMove();
    expect(MOVE);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLongJobFinishesAndTheNextOneIsLeft(boolean closes) throws Exception {
    beginJobs(100);
    peer.write(deliver(3));
    if (closes) {
      holder.shutdown(600_000);
    }
    askToMove();
    expect(WORKING);
    Thread.sleep(300); // the job outlasts finishMillis
    mayReturn.release();
    assertEquals(0, expect(END).getInt("code"));
    expect(MOVE);
    seal();
    assertEquals(3, peer.read("deliver").getLong("id"));
    peer.write(FakeNode.result(expect(FLUSH), Code.OK));
    expect(FINISHED);
    assertNull(begun.poll());
  }

  @Test
  void afterAShortJobTheMoveWorksThroughToALiveMessage() throws Exception {
    beginJobs(60_000);
    peer.write(deliver(3));
    askToMove();
    expect(WORKING);
    mayReturn.release();
    expect(END);
    expect(MOVE);
    seal();
    assertEquals(2, expect(BEGIN).getLong("at"));
  }

  @Test
  void shutdownDoesNotWaitBeyondItsTime() throws Exception {
    beginJobs(100);
    assertThrows(IllegalArgumentException.class, () -> holder.shutdown(-1));
    holder.shutdown(300);
    expect(MOVE);
  }
}
