package imroute.client;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import okhttp3.ConnectionPool;
import okhttp3.Dispatcher;
import okhttp3.HttpUrl;
import okhttp3.OkHttpClient;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one connection to the cluster logged in.
 *
 * <p>At most one link is active, and at most one attempt is under way. An attempt runs while there
 * is no active link, or while the active one is silent or has been sent away. It takes a token,
 * opens a link in a {@link Race}, and logs in. Its welcome makes its link the active one. The
 * former link then stays open until its node ends it, unless it is silent, because messages may
 * still be on their way there.
 *
 * <p>A holder whose node is full also makes attempts, for a link to a further node. Their failures
 * are no errors, because the active link works.
 */
final class Connector implements Link.Events {
  /** The client or the holder. The loop calls it. */
  interface Owner {
    /** Returns the session that the next link logs in. */
    Session nextSession();

    /** Adds the owner's fields to a login. */
    void completeLogin(Frame login);

    void connected(Link link, Frame welcome);

    void received(Link link, Frame frame);

    /** A link has ended, or an attempt has failed. */
    void lost(Link link, ImrouteException why);

    /** A link that is no longer the active one has fallen silent. */
    default void fellSilent(Link link) {}

    /** The cluster has ended or refused the login with a final code, or the user is signed out. */
    void refused(ImrouteException why);
  }

  private static final long DIAL_MILLIS = 3000;
  private static final int MIN_REVISION = 6;
  private static final String TOO_OLD =
      " is too old for this SDK: upgrade the cluster to 0.10.0 or later";
  private static final long LOGIN_MILLIS = 10_000;
  private static final long URGENT_TOKEN_MILLIS = 1000;
  private static final long STABLE_MILLIS = 10_000;
  private static final long SEARCH_PAUSE_MILLIS = 5000;
  private static final int MAX_LOGGED = 32;

  private final Shared shared;
  private final Loop loop;
  private final Owner owner;
  private final Addresses addresses;
  private final HostAddresses hostAddresses;
  private final OkHttpClient http;
  private final ExecutorService readers;
  private final List<Link> links = new ArrayList<>();

  private @Nullable Link active;
  private @Nullable Attempt attempt;
  private Loop.Timer retry;
  private boolean running;
  private Runnable whenClosed = () -> {};
  private long activeSince;
  private long notBefore = Loop.now();
  private long openMillis;
  private int failures;
  private int timeouts;

  /**
   * The attempts that are left to find a further node, and the earliest time of the next search.
   */
  private int searches;

  private long searchAt = Loop.now();

  /** The kinds of failure that were logged since the last welcome. */
  private final Set<String> logged = new HashSet<>();

  /** The name of the node that has sent the client away, while its link is the active one. */
  private @Nullable String leaving;

  /** It has neither a race nor a link while it waits for its token. */
  private final class Attempt implements Race.Dialer {
    final Session session = owner.nextSession();
    final Set<Link> dialled = new HashSet<>();
    @Nullable Race race;
    @Nullable Link link;
    @Nullable ImrouteException dialError; // the first that is no time-out
    String token = "";
    long deadlineAt;
    Loop.Timer deadline = loop.noTimer;

    @Override
    public Link dial(HttpUrl url, List<InetAddress> ips) {
      Link next =
          new Link(shared, http, url, hostAddresses.newLookup(ips), session, Connector.this);
      links.add(next);
      dialled.add(next);
      return next;
    }

    @Override
    public void timeOut(Link late) {
      timeouts += late.lookup.hasUntried() ? 0 : 1;
      String text = "no answer in time from the address " + DialErrors.show(late.url);
      late.end(new ImrouteException(Code.LOGIN_TIMEOUT, text));
    }

    boolean lacksToken() {
      return race == null && link == null;
    }

    /** Returns whether the attempt goes on without one of the links that it has dialled. */
    boolean outlasts(Link ended, ImrouteException why) {
      if (dialError == null && why.getCode() != Code.LOGIN_TIMEOUT) {
        dialError = why;
      }
      if (race != null && !race.survives(ended, why)) {
        endRace(ended);
      }
      return !ended.equals(link);
    }

    void endRace(@Nullable Link winner) {
      Race over = race;
      if (over != null) {
        race = null;
        link = winner;
        over.stop(winner);
        Set<HttpUrl> tried = new HashSet<>(over.failed);
        if (winner != null && winner.hasConnected()) {
          tried.add(winner.url);
          addresses.shun(winner.url);
        }
        addresses.tried(tried);
      }
    }
  }

  Connector(Shared shared, Settings<?> settings, Owner owner) {
    this.shared = shared;
    this.loop = shared.loop;
    this.owner = owner;
    this.addresses = new Addresses(settings.urls);
    this.retry = loop.noTimer;
    this.readers = Executors.newCachedThreadPool(task -> new Thread(task, "imroute-reader"));
    OkHttpClient base = settings.http == null ? new OkHttpClient() : settings.http;
    this.hostAddresses = new HostAddresses(base.dns());
    this.http =
        base.newBuilder()
            .dispatcher(new Dispatcher(readers))
            .connectionPool(new ConnectionPool())
            .connectTimeout(0, TimeUnit.SECONDS)
            .readTimeout(0, TimeUnit.SECONDS)
            .writeTimeout(0, TimeUnit.SECONDS)
            .callTimeout(0, TimeUnit.SECONDS)
            .pingInterval(0, TimeUnit.SECONDS)
            .minWebSocketMessageToCompress(Long.MAX_VALUE)
            .build();
  }

  @Nullable Link active() {
    return active;
  }

  void start() {
    if (!running) {
      running = true;
      failures = 0;
      addresses.restart();
      schedule(0);
    }
  }

  /** Says bye on every link, and makes no attempt until the next start. */
  void stop() {
    running = false;
    retry.cancel();
    abandonAttempt();
    active = null;
    leaving = null;
    for (Link link : links) {
      link.bye();
    }
  }

  /** Stops permanently, and runs the task when all links have ended. */
  void close(Runnable then) {
    stop();
    whenClosed =
        () -> {
          whenClosed = () -> {};
          shared.stopFetching();
          http.connectionPool().evictAll();
          readers.shutdown();
          then.run();
        };
    if (links.isEmpty()) {
      whenClosed.run();
    }
  }

  /** Waits for all threads of a closed client, from a thread of the application. */
  void join(long millis) {
    try {
      loop.join(millis);
      readers.awaitTermination(1, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** The network has changed, so neither the active link nor earlier failures say anything. */
  void checkNow() {
    if (!running) {
      return;
    }
    failures = 0;
    if (active != null) {
      active.checkNow();
    }
    Attempt begun = attempt;
    if (begun != null && begun.lacksToken()) {
      loop.after(URGENT_TOKEN_MILLIS, () -> abandonIfWithoutToken(begun));
    } else if (begun != null && begun.link == null) {
      abandonAttempt();
    } else if (begun != null) {
      limit(begun, Math.min(DIAL_MILLIS, begun.deadlineAt - Loop.now()));
    }
    if (leaving == null) {
      addresses.restart();
    }
    retry.cancel();
    schedule(0);
  }

  /** The request for the token may hang in the former network. */
  private void abandonIfWithoutToken(Attempt begun) {
    if (attempt == begun && begun.lacksToken()) {
      abandonAttempt();
      schedule(0);
    }
  }

  /** Tries each address once, for a node to which there is no link yet. */
  void searchFurtherNode() {
    if (active != null && !needsAttempt() && Loop.now() >= searchAt) {
      searches = addresses.leave(active.url, Collections.emptyList());
      schedule(0);
    }
  }

  /** Makes an open link the active one again. It returns false if an attempt is needed or runs. */
  boolean activate(Link link) {
    if (needsAttempt() || attempt != null) {
      return false;
    }
    active = link;
    return true;
  }

  private boolean hasWorkingLink() {
    return active != null && leaving == null && !active.isSilent();
  }

  private boolean isSearching() {
    return searches > 0 && hasWorkingLink();
  }

  private boolean needsAttempt() {
    return running && (searches > 0 || !hasWorkingLink());
  }

  private String nodeToAvoid() {
    if (leaving != null) {
      return leaving;
    }
    return active != null && isSearching() ? active.node : "";
  }

  private void schedule(long pause) {
    if (attempt == null && !retry.isSet() && needsAttempt()) {
      retry = loop.after(Math.max(pause, notBefore - Loop.now()), this::begin);
    }
  }

  private void begin() {
    if (!needsAttempt()) {
      return;
    }
    Attempt begun = new Attempt();
    attempt = begun;
    shared.fetchToken(
        begun.session.tokenSource, token -> dial(begun, token), why -> tokenFailed(begun, why));
  }

  private void tokenFailed(Attempt begun, ImrouteException why) {
    if (attempt != begun) {
      return;
    }
    attempt = null;
    noteFailure(why);
    if (why.getCode() == Code.FORBIDDEN) {
      owner.refused(why);
    }
    schedule(Shared.pause(++failures));
  }

  private void dial(Attempt begun, String token) {
    if (attempt != begun) {
      return;
    }
    begun.token = token;
    List<HttpUrl> plan = addresses.upcoming();
    List<HttpUrl> known = addresses.known();
    known.removeIf(url -> active != null && url.equals(active.url));
    long usual = Math.max(Race.MIN_REDIAL_MILLIS, Math.min(2 * openMillis, Race.STAGGER_MILLIS));
    long pause = Math.max(usual, Shared.pause(failures));
    Race race = new Race(loop, begun, plan, known, stretched(DIAL_MILLIS), pause);
    begun.race = race;
    race.startNext();
    HttpUrl last = addresses.last();
    if (active == null && last != null && known.contains(last)) {
      race.keepDialling(last);
    }
  }

  /** Doubles a time-out each time that all addresses were too slow, as on a bad line. */
  private long stretched(long millis) {
    return millis << Math.min(3, timeouts / addresses.count());
  }

  private void limit(Attempt begun, long millis) {
    begun.deadline.cancel();
    begun.deadlineAt = Loop.now() + millis;
    begun.deadline = loop.after(millis, () -> begun.timeOut(Objects.requireNonNull(begun.link)));
  }

  private void abandonAttempt() {
    Attempt abandoned = attempt;
    attempt = null;
    if (abandoned == null) {
      return;
    }
    abandoned.deadline.cancel();
    abandoned.endRace(null);
    if (abandoned.link != null) {
      abandoned.link.end(new ImrouteException(Code.BYE, ""));
    }
  }

  private @Nullable Attempt attemptOf(Link link) {
    return attempt != null && attempt.link == link ? attempt : null;
  }

  @Override
  public void opened(Link link) {
    openMillis = Loop.now() - link.dialledAt;
    if (attempt != null) {
      attempt.endRace(link);
    }
    Attempt begun = attemptOf(link);
    if (begun == null || !needsAttempt()) {
      abandonAttempt(); // the silent node was heard meanwhile
      return;
    }
    Frame login = link.own.session.login(begun.token).put("progress", true);
    owner.completeLogin(login.put("node", nodeToAvoid()));
    link.write(login);
    limit(begun, stretched(LOGIN_MILLIS));
  }

  @Override
  public void received(Link link, Frame frame) {
    Attempt begun = attemptOf(link);
    String type = frame.has("slot") || frame.has("to_slots") ? "" : frame.type();
    if (type.equals("kick")) {
      List<HttpUrl> named = addresses.learn(link.url, frame);
      boolean sendsElsewhere = link == active && !named.isEmpty();
      link.end(new ImrouteException(frame));
      if (sendsElsewhere) {
        addresses.shun(link.url);
      }
      if (frame.has("retry_ms")) {
        addresses.prefer(named);
      }
    } else if (begun != null) {
      if (type.equals("waiting")) {
        limit(begun, begun.deadlineAt - Loop.now() + frame.getInt("timeout_ms"));
      } else if (type.equals("welcome")) {
        welcomed(begun, link, frame);
      }
    } else {
      if (type.equals("goaway") && link == active && leaving == null) {
        leaving = link.node;
        addresses.leave(link.url, addresses.learn(link.url, frame));
        schedule(Shared.pause(0));
      }
      owner.received(link, frame);
    }
  }

  private void welcomed(Attempt begun, Link link, Frame welcome) {
    String node = welcome.getString("node");
    if (welcome.getInt("revision") < MIN_REVISION) {
      link.end(new ImrouteException(Code.REFUSED, "node " + node + TOO_OLD));
      return;
    }
    if (link.own.session.lacksResume(welcome)) {
      link.end(new ImrouteException(Code.UNAVAILABLE, Session.cannotResume(welcome)));
      return;
    }
    if (link.own.session.isStale(welcome)) {
      link.end(new ImrouteException(Code.CONNECTION_LOST, "the epoch has fallen"));
      return;
    }
    if (isSearching() && links.stream().anyMatch(open -> open != link && open.node.equals(node))) {
      link.end(new ImrouteException(Code.BUSY, "the holder has a connection to this node"));
      return;
    }
    Link former = active;
    begun.deadline.cancel();
    attempt = null;
    active = link;
    activeSince = Loop.now();
    leaving = null;
    timeouts = 0;
    searches = 0;
    shared.outage = null;
    logged.clear();
    link.lookup.ended(true);
    addresses.welcomed(link.url, welcome);
    link.welcomed(welcome);
    if (former != null && former.isSilent()) {
      former.end(new ImrouteException(Code.CONNECTION_LOST, "the node is silent"));
    }
    owner.connected(link, welcome);
  }

  @Override
  public void fellSilent(Link link) {
    if (link != active) {
      owner.fellSilent(link);
    } else if (attempt == null && !retry.isSet()) {
      addresses.leave(link.url, Collections.emptyList());
      schedule(0);
    }
  }

  @Override
  public void ended(Link link, ImrouteException why) {
    links.remove(link);
    if (attempt != null && attempt.dialled.contains(link)) {
      if (why.getCode() != Code.BYE) {
        link.lookup.ended(false);
      }
      if (attempt.outlasts(link, why)) {
        return;
      }
      if (!link.hasConnected() && attempt.dialError != null) {
        why = attempt.dialError;
      }
    }
    Attempt begun = attemptOf(link);
    boolean wasActive = link == active;
    if (begun != null) {
      begun.deadline.cancel();
      attempt = null;
    }
    if (begun != null && isSearching()) {
      if (--searches == 0) {
        searchAt = Loop.now() + SEARCH_PAUSE_MILLIS;
      }
      owner.lost(link, why);
      schedule(Shared.pause(0));
      return;
    }
    if (begun != null && active == null) {
      logOnce(link.url, why);
    }
    if (wasActive) {
      active = null;
      failures = Loop.now() - activeSince >= STABLE_MILLIS ? 0 : failures;
      if (attempt == null && leaving == null) {
        boolean stay = why.getRetryClass() == RetryClass.RETRY_HERE;
        addresses.leave(
            link.url, stay ? Collections.singletonList(link.url) : Collections.emptyList());
      }
      leaving = null; // the node may come back under its name, and be the only one
    }
    noteFailure(why);
    owner.lost(link, why);
    if (begun != null || wasActive) {
      tryAgain(link, why, begun != null);
    }
    if (links.isEmpty()) {
      whenClosed.run();
    }
  }

  private void noteFailure(ImrouteException why) {
    if (why.getCode() != Code.BYE) {
      shared.lastError = why;
      shared.outage = active == null ? why : null;
    }
  }

  /** Logs each kind of failure once for each address, however long the outage lasts. */
  private void logOnce(HttpUrl url, ImrouteException why) {
    Throwable cause = why.getCause();
    String kind = url + " " + (cause == null ? why.getCode() : cause.getClass());
    if (logged.size() < MAX_LOGGED && logged.add(kind)) {
      loop.log(Level.WARNING, "cannot connect to imroute: " + why.getMessage());
    }
  }

  private void tryAgain(Link link, ImrouteException why, boolean atLogin) {
    Code code = why.getCode();
    Renewal renewal = link.own.session.renewal;
    boolean isFinal = why.getRetryClass() == RetryClass.FINAL && code != Code.SUPERSEDED;
    isFinal &= !renewal.isFailedFetch(code, atLogin);
    boolean mayLackKey =
        isFinal && atLogin && code == Code.BAD_TOKEN && addresses.hasUntriedAfterBadToken(link.url);
    if ((isFinal && !mayLackKey) || renewal.isHopeless(code, atLogin)) {
      owner.refused(why);
    }
    if (why.getRetryAfterMillis() > 0) {
      notBefore = Loop.now() + why.getRetryAfterMillis() + 1;
      retry.cancel();
    }
    schedule(Shared.pause(failures++));
  }
}
