package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The loop and its workers. */
final class LoopTest {
  private final BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();
  private final Loop loop = new Loop(errors::add);
  private int total;

  LoopTest() {
    loop.start();
  }

  @AfterEach
  void close() throws InterruptedException {
    loop.stop();
    loop.join(Await.MILLIS);
  }

  @Test
  void tasksOfManyThreadsRunAloneAndInOrder() throws Exception {
    int tasks = 20_000;
    List<Thread> threads = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      threads.add(new Thread(() -> countUpTo(tasks)));
    }
    threads.forEach(Thread::start);
    for (Thread thread : threads) {
      thread.join();
    }
    CompletableFuture<Integer> counted = new CompletableFuture<>();
    loop.dispatch(() -> counted.complete(total));
    assertEquals(4 * tasks, Await.result(counted));
  }

  private void countUpTo(int tasks) {
    int[] next = {0};
    for (int i = 0; i < tasks; i++) {
      int number = i;
      Runnable task = () -> total += next[0]++ == number ? 1 : 0;
      assertTrue(i % 100 == 0 ? loop.post(task) : loop.dispatch(task));
    }
  }

  @Test
  void aTimerOfADispatchedTaskFiresAmongOtherTasks() throws Exception {
    for (boolean underLoad : List.of(false, true)) {
      CompletableFuture<Boolean> fired = new CompletableFuture<>();
      loop.dispatch(() -> loop.after(5, () -> fired.complete(true)));
      long deadline = Loop.now() + Await.MILLIS;
      Semaphore ran = new Semaphore(0);
      while (underLoad && !fired.isDone() && Loop.now() < deadline) {
        loop.dispatch(ran::release);
        ran.acquire();
      }
      assertTrue(Await.result(fired));
    }
  }

  @Test
  void anErrorDoesNotEndTheLoop() throws Exception {
    for (int i = 0; i < 2; i++) {
      loop.post(() -> {
        throw new StackOverflowError();
      });
      assertEquals(StackOverflowError.class, Await.next(errors).getClass());
    }
  }

  private static long workers() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().equals("imroute-worker"))
        .count();
  }

  @Test
  void addedWorkersEndUnderSteadyLoad() throws Exception {
    long before = workers();
    CountDownLatch blocked = new CountDownLatch(30);
    CompletableFuture<Boolean> goOn = new CompletableFuture<>();
    for (int i = 0; i < 30; i++) {
      loop.workers.execute(() -> {
        blocked.countDown();
        goOn.join();
      });
    }
    blocked.await();
    goOn.complete(true);
    Await.until(
        "two workers",
        () -> {
          loop.workers.execute(() -> {});
          return workers() <= before + 2;
        });
  }
}
