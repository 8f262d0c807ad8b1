package imroute.client;

import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Waits for conditions, with a deadline that only a broken test reaches. */
final class Await {
  static final long MILLIS = 120_000;

  private Await() {}

  static <T extends @Nullable Object> T result(CompletableFuture<T> future) throws Exception {
    return future.get(MILLIS, TimeUnit.MILLISECONDS);
  }

  static ImrouteException failure(CompletableFuture<?> future) {
    ExecutionException error = assertThrows(ExecutionException.class, () -> result(future));
    return assertInstanceOf(ImrouteException.class, error.getCause());
  }

  static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
    return next(queue, any -> true);
  }

  /** Skips the elements before the first that matches. */
  static <T> T next(BlockingQueue<T> queue, Predicate<T> wanted) throws InterruptedException {
    long deadline = Loop.now() + MILLIS;
    while (true) {
      T element = queue.poll(deadline - Loop.now(), TimeUnit.MILLISECONDS);
      if (element == null) {
        throw new AssertionError("what the test waits for did not come");
      }
      if (wanted.test(element)) {
        return element;
      }
    }
  }

  static void until(String what, BooleanSupplier condition) throws InterruptedException {
    long deadline = Loop.now() + MILLIS;
    while (!condition.getAsBoolean()) {
      if (Loop.now() > deadline) {
        throw new AssertionError("waited in vain for " + what);
      }
      Thread.sleep(5);
    }
  }
}
