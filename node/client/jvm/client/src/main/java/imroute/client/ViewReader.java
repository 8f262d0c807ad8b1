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
 */
final class ViewReader {
  /** The view that reads. */
  interface View {
    /** Applies a change, without beginning a query. */
    void apply(Frame change);

    /** Notes that everything must be read again. */
    void invalidate();

    /** Begins the query that the view needs, if any. */
    void readNext();
  }

  private static final long TIMEOUT_MILLIS = 30_000;
  private static final int MAX_KEPT = 4096;

  private final Session session;
  private final View view;
  private final Runnable changed;
  private @Nullable List<Frame> during;
  private int failures;
  private boolean paused;
  private boolean closed;

  @Nullable ImrouteException error;

  ViewReader(Session session, View view, Runnable changed) {
    this.session = session;
    this.view = view;
    this.changed = changed;
  }

  void apply(Frame change) {
    if (during != null && during.size() < MAX_KEPT) {
      during.add(change);
    } else if (during != null) {
      view.invalidate();
    }
    view.apply(change);
    proceed();
  }

  void readAgain() {
    view.invalidate();
    proceed();
  }

  void proceed() {
    if (during == null && !paused && !closed && session.sync().isCurrent()) {
      view.readNext();
    }
    changed.run();
  }

  boolean isReading() {
    return during != null;
  }

  void close() {
    closed = true;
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
    Call call = new Call(query).within(TIMEOUT_MILLIS);
    call.onResult =
        result -> {
          Frame next = nextPage.apply(call.parts, result);
          if (next != null && !closed) {
            read(next, nextPage, done);
            return;
          }
          failures = 0;
          finish(null, done);
        };
    call.onFailure =
        why -> {
          if (why.getRetryClass() == RetryClass.FINAL || session.endedBy() != null) {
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
    error = why;
    done.accept(why);
    for (int i = 0; why == null && missed != null && i < missed.size(); i++) {
      view.apply(missed.get(i));
    }
    proceed();
  }

  private void retryLater(ImrouteException why) {
    during = null;
    error = why;
    paused = true;
    session.shared.loop.after(
        Shared.pause(failures++),
        () -> {
          paused = false;
          proceed();
        });
    readAgain();
  }
}
