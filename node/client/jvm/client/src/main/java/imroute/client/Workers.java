package imroute.client;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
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
  private static final long SHRINK_MILLIS = 1000;
  private static final long IDLE = Long.MAX_VALUE;

  private final Loop loop;
  private final Set<Worker> threads = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean watched = new AtomicBoolean();
  private final AtomicInteger unfinished = new AtomicInteger();
  private final ThreadPoolExecutor pool;

  /** Owned by the loop. It is set while the pool is larger than usual. */
  private Loop.Timer shrink;

  private boolean reportedLimit;

  Workers(Loop loop) {
    this.loop = loop;
    this.shrink = loop.noTimer;
    // After the stop, the few tasks that remain run on the thread that has them.
    pool =
        new ThreadPoolExecutor(
            MIN_THREADS,
            MIN_THREADS,
            5,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Worker::new,
            (task, stopped) -> task.run());
    pool.allowCoreThreadTimeOut(true);
  }

  @Override
  public void execute(Runnable task) {
    boolean isAlone = unfinished.getAndIncrement() == 0;
    pool.execute(() -> run(task));
    if (!isAlone && !watched.get() && watched.compareAndSet(false, true)) {
      loop.post(() -> loop.after(BLOCKED_MILLIS, this::watch));
    }
  }

  private void run(Runnable task) {
    Thread thread = Thread.currentThread();
    Worker worker = thread instanceof Worker ? (Worker) thread : null;
    if (worker != null) {
      worker.busySince = Loop.now();
    }
    try {
      task.run();
    } catch (Throwable e) { // on Android, an uncaught one ends the app
      Logger.getLogger("imroute").log(Level.WARNING, "a callback failed", e);
    } finally {
      unfinished.decrementAndGet();
      if (worker != null) {
        worker.busySince = IDLE;
      }
    }
  }

  private void watch() {
    resize();
    watched.set(false);
    if (!pool.getQueue().isEmpty() && watched.compareAndSet(false, true)) {
      loop.after(BLOCKED_MILLIS, this::watch);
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
    if (blocked >= MAX_THREADS && !reportedLimit) {
      reportedLimit = true;
      loop.log(
          Level.WARNING,
          MAX_THREADS
              + " callbacks were blocked at once, so all others waited: use an AsyncListener");
    }
    setSize(MIN_THREADS + 2 * blocked);
    if (blocked > 0 && !shrink.isSet()) {
      shrink = loop.after(SHRINK_MILLIS, this::resize);
    }
  }

  /** Lowers the maximum too. Threads take turns, so under steady load none would end as idle. */
  private void setSize(int wanted) {
    int size = Math.min(wanted, MAX_THREADS);
    if (size > pool.getCorePoolSize()) {
      pool.setMaximumPoolSize(size);
      pool.setCorePoolSize(size);
    } else if (size < pool.getCorePoolSize()) {
      pool.setCorePoolSize(size);
      pool.setMaximumPoolSize(size);
    }
  }

  /** Ends the threads after their tasks. Nobody watches the pool from now on. */
  void stop() {
    setSize(threads.size() + MIN_THREADS);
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
