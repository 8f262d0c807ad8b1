package imroute.client;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * The threads that run the application's code. Two of them suffice while callbacks return quickly.
 * But a callback may block, for example on a slow socket or on the future of another call, and must
 * not stall the others. So the loop checks the pool while tasks wait, and adds threads for those
 * that are blocked. Idle threads end, so an idle client has none.
 */
final class Workers implements Executor {
  private static final int MIN_THREADS = 2;
  private static final int MAX_THREADS = 1024;
  private static final long BLOCKED_MILLIS = 25;
  private static final long IDLE = Long.MAX_VALUE;

  private final Loop loop;
  private final Set<Worker> threads = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean watched = new AtomicBoolean();
  private final ThreadPoolExecutor pool;

  Workers(Loop loop) {
    this.loop = loop;
    // After the stop, the few tasks that remain run on the thread that has them.
    pool =
        new ThreadPoolExecutor(
            MIN_THREADS,
            MAX_THREADS,
            5,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Worker::new,
            (task, stopped) -> task.run());
    pool.allowCoreThreadTimeOut(true);
  }

  @Override
  public void execute(Runnable task) {
    pool.execute(() -> run(task));
    if (!watched.get() && watched.compareAndSet(false, true)) {
      loop.post(() -> loop.after(BLOCKED_MILLIS, this::resize));
    }
  }

  private static void run(Runnable task) {
    Thread thread = Thread.currentThread();
    Worker worker = thread instanceof Worker ? (Worker) thread : null;
    if (worker != null) {
      worker.busySince = Loop.now();
    }
    try {
      task.run();
    } catch (RuntimeException | Error e) { // on Android, an uncaught one ends the app
      Logger.getLogger("imroute").log(Level.WARNING, "a callback failed", e);
    } finally {
      if (worker != null) {
        worker.busySince = IDLE;
      }
    }
  }

  private void resize() {
    int blocked = 0;
    long longAgo = Loop.now() - BLOCKED_MILLIS;
    for (Worker worker : threads) {
      if (worker.busySince < longAgo) {
        blocked++;
      }
    }
    int size = Math.min(MAX_THREADS, MIN_THREADS + 2 * blocked);
    if (size != pool.getCorePoolSize()) {
      pool.setCorePoolSize(size);
    }
    watched.set(false);
    if (!pool.getQueue().isEmpty() && watched.compareAndSet(false, true)) {
      loop.after(BLOCKED_MILLIS, this::resize);
    }
  }

  /** Ends the threads after their tasks. Nobody watches the pool from now on. */
  void stop() {
    pool.setCorePoolSize(Math.min(MAX_THREADS, threads.size() + MIN_THREADS));
    pool.shutdown();
  }

  void join(long deadline) throws InterruptedException {
    for (Worker worker : threads) {
      if (worker != Thread.currentThread()) {
        worker.join(Math.max(1, deadline - Loop.now()));
      }
    }
  }

  private final class Worker extends Thread {
    volatile long busySince = IDLE;

    Worker(Runnable tasks) {
      super(tasks, "imroute-worker");
      setDaemon(true);
      threads.removeIf(worker -> worker.getState() == State.TERMINATED);
      threads.add(this);
    }
  }
}
