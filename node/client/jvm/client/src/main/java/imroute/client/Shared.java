package imroute.client;

import java.security.SecureRandom;
import java.util.concurrent.Executor;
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
  final Ack ack;

  /** The frames that were read, and that the loop or a listener has not handled yet. */
  final Backlog incoming;

  private final AtomicLong outgoing = new AtomicLong();

  Shared(Settings<?> settings, long maxIncoming) {
    if (settings.urls.isEmpty()) {
      throw new IllegalArgumentException("no url was given");
    }
    loop = new Loop(settings.onError);
    callbacks = settings.executor == null ? loop.workers : settings.executor;
    tenant = settings.tenant;
    timeoutMillis = settings.timeoutMillis;
    ack = settings.ack;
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

  /** Asks the application for a token. The loop gets one answer, which is null after a failure. */
  void fetchToken(@Nullable TokenSource source, Consumer<@Nullable String> then) {
    if (source == null) {
      loop.post(() -> then.accept(""));
      return;
    }
    Loop.Timer deadline =
        loop.after(
            TOKEN_MILLIS,
            () -> {
              loop.report(new ImrouteException(Code.TIMEOUT, "the token source does not return"));
              then.accept(null);
            });
    loop.workers.execute(
        () -> {
          String token = tokenOf(source);
          loop.post(
              () -> {
                if (deadline.isSet()) {
                  deadline.cancel();
                  then.accept(token);
                }
              });
        });
  }

  private @Nullable String tokenOf(TokenSource source) {
    try {
      return source.token().trim();
    } catch (Exception e) {
      loop.report(new ImrouteException(Code.UNAVAILABLE, "the token source failed", e));
      return null;
    }
  }
}
