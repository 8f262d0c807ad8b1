package imroute.client;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Owns the state of a client and of all ids that it holds, by running its tasks one at a time and
 * in their order. They run no code of the application and never block: callbacks and the completion
 * of futures go to the workers.
 *
 * <p>Waking a thread costs more than handling a frame. So {@link #dispatch} runs a task on the
 * calling thread if nothing else runs, waits or is due. The loop's own thread runs all other tasks,
 * and the timers. Whoever has set {@code busy} is "the loop" for the rest of this package.
 */
final class Loop {
  private static final long NEVER = Long.MAX_VALUE / 2;

  final Workers workers;

  private final Thread thread;
  private final Consumer<Throwable> onError;

  // Owned by the loop.
  private final TreeSet<Timer> timers = new TreeSet<>();
  private long timersMade;

  /** A timer that is never set, as the first value of a field. */
  final Timer noTimer = new Timer(0, () -> {});

  // Guarded by this.
  private List<Runnable> tasks = new ArrayList<>();
  private boolean stopped;
  private boolean busy;

  /** No timer is due before this time. */
  private long wakeAt = NEVER;

  Loop(Consumer<Throwable> onError) {
    this.onError = onError;
    this.workers = new Workers(this);
    this.thread = new Thread(this::run, "imroute-loop");
  }

  /** Returns the milliseconds of a clock that is never set. */
  static long now() {
    return System.nanoTime() / 1_000_000;
  }

  void start() {
    thread.start();
  }

  /** Any thread may post. A task runs if, and only if, this returns true. */
  synchronized boolean post(Runnable task) {
    if (stopped) {
      return false;
    }
    tasks.add(task);
    if (tasks.size() == 1 && !busy) {
      notifyAll();
    }
    return true;
  }

  /** Like {@link #post}, but the task may have run when this returns. */
  boolean dispatch(Runnable task) {
    synchronized (this) {
      if (busy || hasWork()) {
        return post(task);
      }
      busy = true;
    }
    runSafely(task);
    synchronized (this) {
      busy = false;
      if (nextDue() < wakeAt || hasWork()) {
        wakeAt = Math.min(wakeAt, nextDue());
        notifyAll();
      }
    }
    return true;
  }

  private boolean hasWork() {
    return stopped || !tasks.isEmpty() || wakeAt <= now();
  }

  private long nextDue() {
    return timers.isEmpty() ? NEVER : timers.first().due;
  }

  /** Ends the thread and the workers after the tasks that were posted. Timers are dropped. */
  synchronized void stop() {
    stopped = true;
    notifyAll();
  }

  synchronized boolean isStopped() {
    return stopped;
  }

  /** Waits until the threads have ended, unless the caller is one of them. */
  void join(long millis) throws InterruptedException {
    long deadline = now() + millis;
    thread.join(millis);
    workers.join(deadline);
  }

  /** Runs a task later. Only the loop may set and cancel timers. */
  Timer after(long millis, Runnable task) {
    Timer timer = new Timer(now() + Math.min(millis, Long.MAX_VALUE / 4), task);
    timers.add(timer);
    return timer;
  }

  <T> void complete(CompletableFuture<T> future, T value) {
    workers.execute(() -> future.complete(value));
  }

  void fail(CompletableFuture<?> future, Throwable error) {
    workers.execute(() -> future.completeExceptionally(error));
  }

  /** Tells the application of an error that belongs to no call. */
  void report(Throwable error) {
    workers.execute(() -> onError.accept(error));
  }

  /** Logs on a worker, because the application's handler may block. */
  void log(Level level, String text) {
    workers.execute(() -> Logger.getLogger("imroute").logp(level, null, null, text));
  }

  private void run() {
    boolean last = false;
    while (!last) {
      List<Runnable> batch;
      synchronized (this) {
        awaitWork();
        busy = true;
        batch = tasks;
        tasks = new ArrayList<>();
        last = stopped;
      }
      for (Runnable task : batch) {
        runSafely(task);
      }
      long now = now();
      while (!last && !timers.isEmpty() && timers.first().due <= now) {
        Timer timer = timers.first();
        timer.cancel();
        runSafely(timer.task);
      }
      synchronized (this) {
        busy = false;
        wakeAt = nextDue();
      }
    }
    workers.stop();
  }

  private synchronized void awaitWork() {
    while (busy || !hasWork()) {
      try {
        // A timer may have become due since the check, and only a dispatch that runs tells of it.
        wait(busy && hasWork() ? 0 : Math.max(1, wakeAt - now()));
      } catch (InterruptedException e) {
        // Only stop ends this thread, because futures would stay open otherwise.
      }
    }
  }

  private void runSafely(Runnable task) {
    try {
      task.run();
    } catch (Throwable e) {
      report(e);
    }
  }

  final class Timer implements Comparable<Timer> {
    private final long due;
    private final long order = timersMade++;
    private final Runnable task;

    private Timer(long due, Runnable task) {
      this.due = due;
      this.task = task;
    }

    void cancel() {
      if (this != noTimer) { // any thread may cancel that one
        timers.remove(this);
      }
    }

    boolean isSet() {
      return timers.contains(this);
    }

    @Override
    public int compareTo(Timer other) {
      return due != other.due ? Long.compare(due, other.due) : Long.compare(order, other.order);
    }
  }
}
