package imroute.spring;

import imroute.client.ImrouteException;
import imroute.client.Message;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;

/**
 * Keeps sockets that block from using up the SDK's threads.
 *
 * <p>Most writes return at once, so a few may run on the calling threads. Each further one gets a
 * thread of its own, and a socket has one call at a time. The container's asynchronous writes are
 * no alternative: apps may write inside {@code synchronized (session)}, which would then throw.
 */
final class BlockingCalls {
  interface Call {
    void run() throws Exception;
  }

  private final Semaphore onCaller = new Semaphore(32);
  private final Executor overflow;

  BlockingCalls() {
    CustomizableThreadFactory threads = new CustomizableThreadFactory("imroute-socket-");
    threads.setDaemon(true);
    overflow =
        new ThreadPoolExecutor(
            0, Integer.MAX_VALUE, 2, TimeUnit.SECONDS, new SynchronousQueue<>(), threads);
  }

  /** Its close still blocks, and follows the last write, as {@link UserSocket} promises. */
  AsyncUserSocket adapt(UserSocket socket) {
    return new AsyncUserSocket() {
      private volatile @Nullable CompletableFuture<?> lastWrite;

      @Override
      public CompletableFuture<?> write(Message message) {
        CompletableFuture<?> write = run(() -> socket.write(message));
        lastWrite = write.isDone() ? null : write;
        return write;
      }

      @Override
      public void close(ImrouteException reason) throws Exception {
        CompletableFuture<?> write = lastWrite;
        if (write != null) {
          write.handle((done, error) -> true).get();
        }
        socket.close(reason);
      }
    };
  }

  CompletableFuture<?> run(Call call) {
    CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
    if (onCaller.tryAcquire()) {
      run(call, done);
      onCaller.release();
    } else {
      overflow.execute(() -> run(call, done));
    }
    return done;
  }

  private static void run(Call call, CompletableFuture<@Nullable Void> done) {
    try {
      call.run();
      done.complete(null);
    } catch (Throwable e) {
      done.completeExceptionally(e);
    }
  }
}
