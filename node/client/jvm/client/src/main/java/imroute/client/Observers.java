package imroute.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Shows a state to its observers. One that is slow skips states, and always gets the latest. */
final class Observers<T> {
  private final Loop loop;
  private final Supplier<T> state;
  private final List<Observer<T>> observers = new ArrayList<>();
  private boolean due;

  static final class Observer<T> {
    private final Serial queue;
    private final Consumer<T> callback;
    private final AtomicReference<@Nullable T> unseen = new AtomicReference<>();
    private volatile boolean closed;

    Observer(Loop loop, Executor executor, Consumer<T> callback) {
      this.queue = new Serial(loop, Objects.requireNonNull(executor, "executor"));
      this.callback = Objects.requireNonNull(callback, "observer");
    }

    void show(T state) {
      if (unseen.getAndSet(state) == null) {
        queue.execute(() -> {
          T latest = unseen.getAndSet(null);
          if (latest != null && !closed) {
            callback.accept(latest);
          }
        });
      }
    }

    /** Returns a subscription that silences the observer at once, and removes it in the loop. */
    Subscription subscription(Loop loop, Runnable remove) {
      return () -> {
        closed = true;
        loop.post(remove);
      };
    }
  }

  Observers(Loop loop, Supplier<T> state) {
    this.loop = loop;
    this.state = state;
  }

  void add(Observer<T> observer) {
    observers.add(observer);
    observer.show(state.get());
  }

  /** Returns whether that was the last observer. */
  boolean remove(Observer<T> observer) {
    return observers.remove(observer) && observers.isEmpty();
  }

  /** Shows the state once the loop has handled the frames that wait. */
  void changed() {
    if (!due && !observers.isEmpty()) {
      due = true;
      if (!loop.post(this::showAll)) {
        showAll();
      }
    }
  }

  private void showAll() {
    due = false;
    T latest = state.get();
    for (Observer<T> observer : observers) {
      observer.show(latest);
    }
  }
}
