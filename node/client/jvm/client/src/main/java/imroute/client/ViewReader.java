package imroute.client;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the queries of one view, one at a time. Changes keep coming during a query, whose answer may
 * or may not include them. So they are kept, and applied again after the answer. Applying a change
 * twice does no harm.
 *
 * <p>A query has no deadline, because a page may take any time on a slow line. It ends with its
 * result or with its connection, which the heartbeat watches.
 */
final class ViewReader {
  /** The view that reads. */
  interface View {
    /** Applies a change, without beginning a query. */
    void apply(Frame change);

    /** Begins the query whose answer replaces the content. */
    void readAll();

    /** Begins the query for what the view lacks, if it lacks anything. */
    void readMissing();

    boolean isEmpty();
  }

  /** For this time, a failure that may pass is not shown. */
  private static final long QUIET_RETRY_MILLIS = 30_000;

  private static final int MAX_KEPT = 4096;

  private final Session session;
  private final View view;
  private final Runnable changed;
  private @Nullable List<Frame> during;
  private int failures;
  private long failingSince;
  private boolean paused;
  private boolean observed;
  private boolean loaded;
  private boolean invalid = true;
  private boolean readingAll;

  /** Rises with each restart, after which the answer under way is of no use. */
  private int generation;

  @Nullable ImrouteException error;

  ViewReader(Session session, View view, Runnable changed) {
    this.session = session;
    this.view = view;
    this.changed = changed;
  }

  boolean isObserved() {
    return observed;
  }

  void setObserved(boolean now) {
    if (now && !observed) {
      restart();
    }
    observed = now;
    proceed();
  }

  /** Makes the view load like a new one. Its content stays until then. */
  void restart() {
    generation++;
    loaded = false;
    invalid = true;
    error = null;
  }

  /** Returns whether the view was read since its last restart. */
  boolean isLoaded() {
    return loaded;
  }

  boolean isReading() {
    return during != null;
  }

  boolean isStale() {
    boolean hasFailed = error != null && error.getCode() != Code.FORBIDDEN;
    return invalid || readingAll || hasFailed || !session.sync().isCurrent();
  }

  /** Notes that everything must be read again. */
  void invalidate() {
    invalid = true;
  }

  void apply(Frame change) {
    if (during != null && during.size() < MAX_KEPT) {
      during.add(change);
    } else if (during != null) {
      invalid = true;
    }
    view.apply(change);
    proceed();
  }

  /** Begins the next query of an observed view, and shows its state. */
  void proceed() {
    if (observed && during == null && !paused && session.sync().isCurrent()) {
      if (invalid) {
        readIfInvalid();
      } else {
        view.readMissing();
      }
    }
    changed.run();
  }

  /** Unlike {@link #proceed}, this also reads before the sync, and for a copy without observers. */
  void readIfInvalid() {
    if (invalid && during == null && !paused && (observed || !view.isEmpty())) {
      invalid = false;
      readingAll = true;
      view.readAll();
    }
  }

  /**
   * Reads pages. {@code nextPage} takes the parts and the result of each, and returns the query for
   * the next one, or null. Then {@code done} runs, with null or with a final error.
   */
  void read(
      Frame query,
      BiFunction<List<Frame>, Frame, @Nullable Frame> nextPage,
      Consumer<@Nullable ImrouteException> done) {
    during = during == null ? new ArrayList<>() : during;
    int begun = generation;
    Call call = new Call(query).oneAttempt();
    call.onResult =
        result -> {
          if (begun != generation) {
            abandon();
            return;
          }
          Frame next = nextPage.apply(call.parts, result);
          if (next == null) {
            finish(null, done);
          } else {
            read(next, nextPage, done);
          }
        };
    call.onFailure =
        why -> {
          if (begun != generation || session.channel() == null) {
            abandon();
          } else if (why.getRetryClass() == RetryClass.FINAL) {
            finish(why, done);
          } else {
            retryLater(why);
          }
        };
    session.calls.start(call);
  }

  private void finish(@Nullable ImrouteException why, Consumer<@Nullable ImrouteException> done) {
    List<Frame> missed = during;
    during = null;
    readingAll = false;
    failures = 0;
    error = why;
    done.accept(why);
    loaded = true;
    if (missed != null) {
      missed.forEach(view::apply);
    }
    proceed();
  }

  private void abandon() {
    during = null;
    invalid = true;
    proceed();
  }

  private void retryLater(ImrouteException why) {
    failingSince = failures == 0 ? Loop.now() : failingSince;
    error = Loop.now() - failingSince < QUIET_RETRY_MILLIS ? error : why;
    paused = true;
    session.shared.loop.after(
        Math.max(why.getRetryAfterMillis(), Shared.pause(failures++)),
        () -> {
          paused = false;
          proceed();
        });
    abandon();
  }
}
