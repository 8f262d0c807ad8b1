package imroute.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * Something that happens once, and for which several callers may wait. Each gets a future of its
 * own, because Kotlin's {@code await} cancels its future together with the coroutine.
 */
final class Outcome<T extends @Nullable Object> {
  private final CompletableFuture<T> source = new CompletableFuture<>();

  /** Owned by the loop. Workers complete the source in any order, so the first outcome is noted. */
  private boolean decided;

  CompletableFuture<T> future() {
    CompletableFuture<T> copy = new CompletableFuture<>();
    source.whenComplete((value, error) -> {
      if (error == null) {
        copy.complete(value);
      } else {
        copy.completeExceptionally(error);
      }
    });
    return copy;
  }

  /** The value is null only in an outcome of Void. */
  void complete(Loop loop, @Nullable T value) {
    complete(loop, value, () -> {});
  }

  void complete(Loop loop, @Nullable T value, Runnable then) {
    if (decide()) {
      loop.workers.execute(() -> {
        source.complete(value);
        then.run();
      });
    }
  }

  void fail(Loop loop, Throwable error) {
    if (decide()) {
      loop.fail(source, error);
    }
  }

  private boolean decide() {
    boolean isFirst = !decided;
    decided = true;
    return isFirst;
  }

  static Throwable unwrap(Throwable error) {
    Throwable cause = error.getCause();
    return error instanceof CompletionException && cause != null ? cause : error;
  }
}
