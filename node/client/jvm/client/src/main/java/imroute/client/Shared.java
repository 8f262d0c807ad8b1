package imroute.client;

import java.security.SecureRandom;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What all sessions of one client or holder have in common. */
final class Shared {
  private static final SecureRandom RANDOM = new SecureRandom();
  private static final long MAX_OUTGOING = 64 << 20;
  private static final long TOKEN_MILLIS = 30_000;

  final Loop loop;
  final Executor callbacks;
  final String tenant;
  final long timeoutMillis;
  final long byeMillis;
  final Ack ack;
  final boolean resume;

  /** The frames that were read, and that the loop or a listener has not handled yet. */
  final Backlog incoming;

  /** Why the last connection or attempt has failed. Only the loop writes it. */
  volatile @Nullable ImrouteException lastError;

  /** Owned by the loop. The same, but null again after the next login. */
  @Nullable ImrouteException outage;

  /** Owned by the loop. For each audience, the record that takes its next reader. */
  private final Map<String, Repeats> repeats = new HashMap<>();

  private final AtomicLong outgoing = new AtomicLong();

  /** Owned by the loop. */
  private final Set<TokenFetch> fetches = new HashSet<>();

  Shared(Settings<?> settings, long maxIncoming) {
    if (settings.urls.isEmpty()) {
      throw new IllegalArgumentException("no url was given");
    }
    loop = new Loop(settings.onError);
    callbacks = settings.executor == null ? loop.workers : settings.executor;
    tenant = settings.tenant;
    timeoutMillis = settings.timeoutMillis;
    byeMillis = settings.byeMillis;
    ack = settings.ack;
    resume = settings.resume;
    incoming = new Backlog(maxIncoming);
  }

  /** Returns a number that nobody can guess, and that is not 0. */
  static long random() {
    return RANDOM.nextLong() | 1;
  }

  /** Returns a random pause, which doubles with each failure from 50 ms up to 5 s. */
  static long pause(int failures) {
    long most = Math.min(5000, 50L << Math.min(failures, 7));
    return ThreadLocalRandom.current().nextLong(most / 2, most + 1);
  }

  Repeats repeatsOf(String audience) {
    return repeats.compute(
        audience, (key, open) -> open == null || open.isFull() ? new Repeats() : open);
  }

  void forgetOldMessages(long round) {
    repeats.values().removeIf(record -> record.age(round));
  }

  /** Takes capacity for a call of the application, until {@link #release}. */
  boolean reserve(int weight) {
    if (outgoing.addAndGet(weight) <= MAX_OUTGOING) {
      return true;
    }
    release(weight);
    return false;
  }

  void release(int weight) {
    outgoing.addAndGet(-weight);
  }

  /**
   * Asks the application for a token, and gives the loop one answer. A failure has the code {@code
   * FORBIDDEN} if the user is signed out. An empty token goes to the node, which may need none.
   */
  void fetchToken(
      @Nullable TokenSource source, Consumer<String> then, Consumer<ImrouteException> failed) {
    if (source == null) {
      loop.post(() -> then.accept(""));
      return;
    }
    TokenFetch fetch = new TokenFetch(source, then, failed);
    fetches.add(fetch);
    loop.workers.execute(fetch.task);
  }

  /**
   * Interrupts the token sources that still run, so that they keep no thread of a closed client.
   */
  void stopFetching() {
    fetches.forEach(fetch -> fetch.task.cancel(true));
    fetches.clear();
  }

  private final class TokenFetch {
    final FutureTask<Boolean> task;

    private final Consumer<String> then;
    private final Consumer<ImrouteException> failed;
    private final Loop.Timer deadline;

    TokenFetch(TokenSource source, Consumer<String> then, Consumer<ImrouteException> failed) {
      this.then = then;
      this.failed = failed;
      this.task = new FutureTask<>(() -> ask(source), true);
      this.deadline = loop.after(TOKEN_MILLIS, this::giveUp);
    }

    private void ask(TokenSource source) {
      try {
        String token = Objects.toString(source.token(), "").trim();
        loop.post(() -> finish(() -> then.accept(token)));
      } catch (Throwable e) {
        Throwable cause = e instanceof ExecutionException ? e.getCause() : Outcome.unwrap(e);
        if (cause instanceof ImrouteException
            && ((ImrouteException) cause).getCode() == Code.FORBIDDEN) {
          loop.post(() -> finish(() -> failed.accept((ImrouteException) cause)));
        } else {
          loop.post(
              () -> fail(new ImrouteException(Code.UNAVAILABLE, "the token source failed", e)));
        }
      }
    }

    private void giveUp() {
      task.cancel(true);
      fail(new ImrouteException(Code.TIMEOUT, "the token source does not return"));
    }

    private void fail(ImrouteException why) {
      finish(() -> {
        loop.report(why);
        failed.accept(why);
      });
    }

    private void finish(Runnable answer) {
      if (fetches.remove(this)) {
        deadline.cancel();
        answer.run();
      }
    }
  }
}
