package imroute.client;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs tasks on an executor, one at a time and in their order. It has no thread of its own. */
final class Serial implements Executor {
  /** A busy queue gives its thread to others after this time. */
  private static final long TURN_MILLIS = 4;

  private final Loop loop;
  private final Executor executor;

  /** Guarded by this. Null while no task waits or runs, which keeps an idle id small. */
  private @Nullable ArrayDeque<Runnable> tasks;

  /** Only compared with the reading thread, which always sees its own writes. */
  private @Nullable Thread runner;

  /** Set by the running task, and taken when that returns. */
  private @Nullable CompletableFuture<?> pause;

  Serial(Loop loop, Executor executor) {
    this.loop = loop;
    this.executor = executor;
  }

  @Override
  public void execute(Runnable task) {
    synchronized (this) {
      if (tasks != null) {
        tasks.add(task);
        return;
      }
      tasks = new ArrayDeque<>(4);
      tasks.add(task);
    }
    schedule();
  }

  /** Lets the running task continue with {@code rest} after a future. Other tasks wait for that. */
  synchronized void pauseUntil(CompletableFuture<?> future, Runnable rest) {
    Objects.requireNonNull(tasks).addFirst(rest);
    pause = future;
  }

  /** Removes the tasks that have not begun. */
  synchronized List<Runnable> takeWaiting() {
    List<Runnable> waiting = new ArrayList<>();
    while (tasks != null && !tasks.isEmpty()) {
      waiting.add(tasks.remove());
    }
    return waiting;
  }

  /** Shows the tasks that have not begun. A task sees what {@code action} has written to it. */
  synchronized void forEachWaiting(Consumer<Runnable> action) {
    if (tasks != null) {
      tasks.forEach(action);
    }
  }

  boolean isCurrentThread() {
    return runner == Thread.currentThread();
  }

  synchronized boolean isBusy() {
    return tasks != null;
  }

  private void schedule() {
    // The application's executor may block, or run the task on the thread that hands it over.
    loop.workers.execute(executor == loop.workers ? this::runTurn : this::handOver);
  }

  private void handOver() {
    try {
      executor.execute(this::runTurn);
    } catch (RuntimeException e) {
      loop.report(e);
      if (!loop.post(() -> loop.after(1000, this::schedule))) {
        synchronized (this) {
          tasks = null;
        }
      }
    }
  }

  private void runTurn() {
    long end = Loop.now() + TURN_MILLIS;
    for (Runnable task = next(); task != null; task = next()) {
      runner = Thread.currentThread();
      try {
        task.run();
      } catch (Throwable e) { // Kotlin throws checked exceptions anywhere
        loop.report(e);
      }
      runner = null;
      CompletableFuture<?> awaited = pause;
      pause = null;
      if (awaited != null && !awaited.isDone()) {
        awaited.whenComplete((value, error) -> schedule());
        return;
      }
      if (Loop.now() > end && !loop.isStopped()) {
        schedule();
        return;
      }
    }
  }

  private synchronized @Nullable Runnable next() {
    Runnable task = tasks == null ? null : tasks.poll();
    if (task == null) {
      tasks = null;
    }
    return task;
  }
}
