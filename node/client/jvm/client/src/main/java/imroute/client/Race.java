package imroute.client;

import java.net.InetAddress;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import okhttp3.HttpUrl;
import org.jspecify.annotations.Nullable;

/**
 * Opens one link, at whichever of several addresses answers first.
 *
 * <p>The next address is dialled when the previous one fails or stays silent, and so is the next IP
 * address of a host name. None is dialled once a link has its TCP connection, so a node that is
 * slow with its handshakes causes no further ones.
 */
final class Race {
  interface Dialer {
    /** Resolves the host, unless its IP addresses are given. */
    Link dial(HttpUrl url, List<InetAddress> ips);

    /** Ends a link that has not opened in time. */
    void timeOut(Link link);
  }

  static final long STAGGER_MILLIS = 250;
  static final long MIN_REDIAL_MILLIS = 25;
  static final int MAX_RACES = 256;

  /**
   * Counts the races that run in this process. When thousands of its clients return at once, it is
   * so late that every address seems silent, and each further dial would make it later still. So a
   * race that begins beside {@link #MAX_RACES} others dials in turn.
   */
  private static final AtomicInteger races = new AtomicInteger();

  /** The addresses whose dials have failed. */
  final Set<HttpUrl> failed = new HashSet<>();

  private final Loop loop;
  private final Dialer dialer;
  private final List<HttpUrl> plan;
  private final List<HttpUrl> known;
  private final long timeoutMillis;
  private final long pauseMillis;
  private final Map<Link, Loop.Timer> running = new LinkedHashMap<>();
  private final Set<HttpUrl> late = new HashSet<>();
  private final long began = Loop.now();
  private final boolean inTurn = races.incrementAndGet() > MAX_RACES;
  private @Nullable Link newest;
  private Loop.Timer tick;
  private Loop.Timer redial;

  /**
   * Once an address is silent, the {@code known} ones come before the rest of the plan. The pause
   * is the least between redials. A long one delays the other addresses too.
   */
  Race(
      Loop loop,
      Dialer dialer,
      List<HttpUrl> plan,
      List<HttpUrl> known,
      long timeoutMillis,
      long pauseMillis) {
    this.loop = loop;
    this.dialer = dialer;
    this.plan = plan;
    this.known = known;
    this.timeoutMillis = timeoutMillis;
    this.pauseMillis = pauseMillis;
    this.tick = loop.noTimer;
    this.redial = loop.noTimer;
  }

  void startNext() {
    plan.removeIf(url -> !isDue(url) || failed.contains(url));
    if (!plan.isEmpty()) {
      tick.cancel();
      if (!inTurn) {
        tick = loop.after(Math.max(STAGGER_MILLIS, pauseMillis), this::stalled);
      }
      newest = start(plan.get(0), Collections.emptyList());
    }
  }

  /**
   * Dials a node that may be restarting again and again, beside the others. The pause grows, so
   * that it is found within a fifth of the time that it was away.
   */
  void keepDialling(HttpUrl url) {
    if (inTurn) {
      return;
    }
    Runnable again =
        () -> {
          keepDialling(url);
          if (isDue(url)) {
            start(url, Collections.emptyList());
          }
        };
    redial = loop.after(Math.max(pauseMillis, (Loop.now() - began) / 5), again);
  }

  private boolean isDue(HttpUrl url) {
    return !late.contains(url)
        && running.keySet().stream().noneMatch(link -> link.hasConnected() || link.url.equals(url));
  }

  private Link start(HttpUrl url, List<InetAddress> ips) {
    Link link = dialer.dial(url, ips);
    running.put(link, loop.after(timeoutMillis, () -> dialer.timeOut(link)));
    if (!inTurn) {
      loop.after(STAGGER_MILLIS, () -> startNextIp(link));
    }
    return link;
  }

  /** Dials the other IP addresses of a host beside a link that is still silent. */
  private void startNextIp(Link silent) {
    if (!running.containsKey(silent) || running.keySet().stream().anyMatch(Link::hasConnected)) {
      return;
    }
    if (!silent.lookup.isResolved()) {
      loop.after(STAGGER_MILLIS, () -> startNextIp(silent));
    } else if (!silent.lookup.remaining().isEmpty()) {
      start(silent.url, silent.lookup.remaining());
    }
  }

  private void stalled() {
    plan.addAll(0, known);
    known.clear();
    startNext();
  }

  /** Notes a failure, and returns whether the race goes on. A failed handshake ends it. */
  boolean survives(Link ended, ImrouteException why) {
    if (ended.hasConnected()) {
      return false;
    }
    running.getOrDefault(ended, loop.noTimer).cancel();
    running.remove(ended);
    failed.add(ended.url);
    if (why.getCode() == Code.LOGIN_TIMEOUT) {
      late.add(ended.url);
    }
    if (ended.equals(newest) || running.isEmpty()) { // else its successor has started
      startNext();
    }
    return !running.isEmpty();
  }

  /** Ends all links but the winner. It is called once for each race. */
  void stop(@Nullable Link winner) {
    races.decrementAndGet();
    tick.cancel();
    redial.cancel();
    running.values().forEach(Loop.Timer::cancel);
    running.remove(winner);
    running.keySet().forEach(link -> link.end(new ImrouteException(Code.BYE, "")));
    running.clear();
  }
}
