package imroute.client;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.logging.Level;
import org.jspecify.annotations.Nullable;

/**
 * Holds many ids over one connection, such as the users whose sockets a server has. After a lost
 * connection it holds them again, except those that somebody else has taken meanwhile. It begins at
 * a random one of its addresses. If that node is full, further ids get a connection to another one.
 *
 * <pre>{@code
 * Holder holder = Holder.builder().url("ws://n1:7902").tokens(TokenSigner.of(keys)).start();
 * Held bob = holder.hold("bob", message -> socket.write(message.getText()));
 * bob.ended().thenRun(socket::close);
 * }</pre>
 */
public final class Holder implements AutoCloseable {
  private static final long FORGET_MILLIS = 120_000;
  private static final long CLOSE_MILLIS = 60_000;
  private static final long DISCONNECT_MILLIS = 5000;
  private static final long BACKLOG_MILLIS = 500;
  private static final long STALLED_MILLIS = 1000;
  private static final Listener DEAF = message -> {};

  final boolean fenced;
  final Connections connections;
  final Logins logins = new Logins(this);

  private final Shared shared;
  private final Loop loop;
  private final String name;
  private final long stuckMillis;
  private final @Nullable IdTokens tokens;
  private final @Nullable TokenSource ownToken;
  private final Connector connector;
  private final Kinds kinds;
  private final Outcome<@Nullable Void> connected = new Outcome<>();
  private final Outcome<ImrouteException> ended = new Outcome<>();

  /** The latest hold of each id. Only the loop writes it. */
  private final Map<String, Held> byId = new ConcurrentHashMap<>();

  private volatile @Nullable ImrouteException endedBy;

  // Owned by the loop.
  private final Set<Held> all = new HashSet<>();
  private boolean wasConnected;

  /** The ids that have ended, and whose {@link AsyncListener} still has messages. */
  private final Set<Receiver> finishing = new HashSet<>();

  private Holder(Builder builder) {
    shared = new Shared(builder, builder.maxIncoming);
    loop = shared.loop;
    fenced = builder.fenced;
    name = builder.name;
    stuckMillis = builder.stuckMillis;
    tokens = builder.tokens;
    IdTokens source = builder.tokenSource == null ? tokens : null;
    ownToken = source == null ? builder.tokenSource : () -> source.connectionToken(name);
    connector = new Connector(shared, builder, new Events());
    kinds = new Kinds(this, loop);
    connections = new Connections(shared, connector, kinds);
  }

  /** Returns a builder, which needs at least a url. */
  public static Builder builder() {
    return new Builder();
  }

  private @Nullable TokenSource tokenOf(String id) {
    IdTokens source = tokens;
    return source == null ? null : () -> source.token(id);
  }

  /** Takes an id over, and returns at once. Its calls wait for {@link Held#connected()}. */
  public Held hold(String id, Listener listener) {
    return hold(id, HoldOptions.defaults(), listener);
  }

  /** Holds an id with options. If that fails, or takes over a minute, the id ends. */
  public Held hold(String id, HoldOptions options, Listener listener) {
    Held held = newHeld(id, options, Objects.requireNonNull(listener), null);
    if (!loop.post(() -> begin(held, options))) {
      held.end(whyEnded()); // no other thread knows it
    }
    return held;
  }

  private Held newHeld(String id, HoldOptions options, Listener listener, @Nullable IdKind kind) {
    if (id.isEmpty()) {
      throw new IllegalArgumentException("the id is empty");
    }
    return new Held(this, new Session(shared, id, tokenOf(id), listener), options, kind);
  }

  private void begin(Held held, HoldOptions options) {
    if (endedBy != null) {
      held.end(endedBy);
      return;
    }
    Held former = byId.get(held.name);
    if (former == null || !options.ifFree) {
      byId.put(held.name, held);
    }
    if (former != null && !options.ifFree && former.mayTakeOver()) {
      former.end(new ImrouteException(Code.REPLACED, "the id is held again"));
    }
    all.add(held);
    held.begin();
  }

  /** Makes an id that was held with {@code ifFree} the latest hold, once it has its welcome. */
  void welcomed(Held held, boolean ifFree) {
    if (ifFree) {
      byId.put(held.name, held);
    }
  }

  void forget(Held held) {
    byId.remove(held.name, held);
    if (!loop.isStopped() && all.remove(held)) {
      logins.remove(held);
      closeIfEmpty();
    }
  }

  /** Keeps the loop running until the listener of an ended id has finished, or has stalled. */
  void abandonWhenStalled(long millis, Receiver receiver) {
    finishing.add(receiver);
    checkProgressLater(millis, receiver);
    receiver.afterQueued(() -> stopWaitingFor(receiver));
  }

  private void checkProgressLater(long millis, Receiver receiver) {
    loop.after(
        millis,
        () -> {
          if (receiver.closed || receiver.isStalled(millis)) {
            stopWaitingFor(receiver);
          } else {
            checkProgressLater(millis, receiver);
          }
        });
  }

  private void stopWaitingFor(Receiver receiver) {
    if (finishing.remove(receiver)) {
      receiver.abandon();
      closeIfEmpty();
    }
  }

  /** Returns the id if this holder holds it or is about to, or else null. */
  public @Nullable Held find(String id) {
    return byId.get(id);
  }

  /** Returns the number of ids that it holds or is about to. */
  public int size() {
    return byId.size();
  }

  /**
   * Offers to open the ids of a kind. That needs a {@linkplain Builder#fenced fenced} holder, and
   * the permission {@code declare}. Closing the subscription leaves open ids as they are.
   */
  public CompletableFuture<Subscription> declare(IdKind kind) {
    if (!fenced) {
      throw new IllegalStateException("only a fenced holder can declare kinds");
    }
    CompletableFuture<Subscription> future = new CompletableFuture<>();
    Runnable refuse = () -> loop.fail(future, whyEnded());
    Runnable add = () -> kinds.add(kind, future);
    if (!loop.post(() -> (endedBy == null ? add : refuse).run())) {
      refuse.run();
    }
    return future;
  }

  /** Returns a future for the first connection. It fails if the cluster refuses that. */
  public CompletableFuture<@Nullable Void> connected() {
    return connected.future();
  }

  /** Returns a future for the reason why the holder has ended. It never fails. */
  public CompletableFuture<ImrouteException> ended() {
    return ended.future();
  }

  /** Returns the name of the node that the holder is connected to, or null. */
  public @Nullable String getNode() {
    Slots connection = connections.current();
    return connection == null || endedBy != null ? null : connection.link.node;
  }

  /**
   * Returns why the holder has ended, or else why it last lost a connection or a login, or null.
   */
  public @Nullable ImrouteException getLastError() {
    return endedBy == null ? shared.lastError : endedBy;
  }

  private ImrouteException whyEnded() {
    return Objects.requireNonNull(endedBy);
  }

  private void retire(@Nullable Slots connection) {
    if (connection != null && !connection.isRetired()) {
      connection.retire();
      all.forEach(logins::add);
    }
  }

  /** Does what {@link #shutdown(long)} does, with a minute. */
  public void shutdown() {
    shutdown(CLOSE_MILLIS);
  }

  /**
   * Withdraws the kinds, releases all ids and then disconnects, without blocking. A fenced id first
   * lets its listener finish the present message, until only {@link HoldOptions#finishMillis} are
   * left of the time-out.
   */
  public void shutdown(long timeoutMillis) {
    if (timeoutMillis < 0 || timeoutMillis > Integer.MAX_VALUE) {
      throw new IllegalArgumentException("timeoutMillis " + timeoutMillis + ": want 0 to 2^31 - 1");
    }
    loop.post(() -> end(new ImrouteException(Code.BYE, "the holder is closed"), timeoutMillis));
  }

  /** Does what {@link #close(long)} does, with a minute. */
  @Override
  public void close() {
    close(CLOSE_MILLIS);
  }

  /**
   * Does what {@link #shutdown(long)} does, and waits until the holder's threads have ended. A
   * listener should call {@code shutdown} instead, because the release of its id waits for it.
   */
  public void close(long timeoutMillis) {
    shutdown(timeoutMillis);
    connector.join(timeoutMillis + DISCONNECT_MILLIS);
  }

  private void end(ImrouteException why, long withinMillis) {
    if (endedBy != null) {
      return;
    }
    kinds.withdrawAll(why);
    endedBy = why;
    closeIfEmpty();
    for (Held held : new ArrayList<>(all)) {
      if (why.getCode() == Code.BYE) {
        held.leaveWithin(withinMillis);
      } else {
        held.end(why);
      }
    }
  }

  private void closeIfEmpty() {
    ImrouteException why = endedBy;
    if (why != null && all.isEmpty() && finishing.isEmpty()) {
      connector.close(() -> {
        connected.fail(loop, why);
        ended.complete(loop, why);
        loop.stop();
      });
    }
  }

  /** Many ids with many senders would otherwise fill the heap. */
  private void forgetOldMessages(long round) {
    all.forEach(held -> held.session.receiver.forgetOldMessages(round));
    shared.forgetOldMessages(round);
    loop.after(FORGET_MILLIS, () -> forgetOldMessages(round + 1));
  }

  /** A full backlog would stop the connection's reader, and so all ids. */
  private void checkBacklog() {
    if (shared.incoming.isNearlyFull()) {
      endStalledIds();
    }
    loop.after(BACKLOG_MILLIS, this::checkBacklog);
  }

  /** Begins with the largest queue. The small ones, which stay, take at most a quarter in all. */
  private void endStalledIds() {
    Map<Held, Long> bytes = new HashMap<>();
    for (Held held : all) {
      Receiver receiver = held.session.receiver;
      boolean isLarge = receiver.unsettledBytes() > shared.incoming.limit / 4 / all.size();
      if (isLarge && receiver.isStalled(STALLED_MILLIS)) {
        bytes.put(held, receiver.unsettledBytes());
      }
    }
    List<Held> stalled = new ArrayList<>(bytes.keySet());
    stalled.sort(Comparator.comparingLong(held -> -bytes.getOrDefault(held, 0L)));
    for (Held held : stalled) {
      if (shared.incoming.isNearlyFull()) {
        held.session.receiver.dropQueue();
        held.end(new ImrouteException(Code.SLOW_READER, "too many messages wait for the listener"));
      }
    }
  }

  private void checkStuck() {
    all.forEach(held -> held.checkStuck(stuckMillis));
    loop.after(stuckMillis / 3, this::checkStuck);
  }

  private void start(Slots connection, String id) {
    IdKind kind = kinds.of(id);
    if (kind == null || connection != connections.usable()) {
      connection.link.write(
          new Frame("start").put("to", id).putInt("code", Code.OVERLOADED.getNumber()));
    } else {
      begin(newHeld(id, kind.options, DEAF, kind), kind.options);
    }
  }

  private final class Events implements Connector.Owner {
    /** Each connection has an id of its own, because a second login would end the first. */
    @Override
    public Session nextSession() {
      return new Session(shared, name + "/" + Long.toHexString(Shared.random()), ownToken, DEAF);
    }

    @Override
    public void completeLogin(Frame login) {
      login.put("slots", true).put("bundles", true).put("fenced", fenced);
    }

    @Override
    public void connected(Link link, Frame welcome) {
      link.own.session.open(link.own, welcome);
      connections.add(link, welcome);
      if (wasConnected) {
        loop.log(Level.INFO, "connected to the imroute node " + link.node);
      }
      wasConnected = true;
      all.forEach(logins::add);
      logins.proceed();
      connected.complete(loop, null);
    }

    @Override
    public void fellSilent(Link link) {
      retire(connections.of(link));
    }

    @Override
    public void received(Link link, Frame frame) {
      Slots connection = connections.of(link);
      if (connection == null) {
        return;
      }
      if (frame.has("slot") || frame.has("to_slots")) {
        connection.receive(frame);
      } else if (frame.type().equals("goaway")) {
        retire(connection);
      } else if (frame.type().equals("start")) {
        start(connection, frame.getString("to"));
      } else if (frame.type().equals("pong") && connection.lease != null) {
        connection.lease.pong(frame);
        kinds.declareAll();
        logins.proceed();
      } else {
        link.own.session.receive(link.own, frame);
      }
    }

    @Override
    public void lost(Link link, ImrouteException why) {
      connections.lost(link, why);
    }

    /** A server that has worked keeps trying, because an operator can remove the cause. */
    @Override
    public void refused(ImrouteException why) {
      if (wasConnected) {
        loop.report(why);
      } else {
        end(why, 0);
      }
    }
  }

  /** The settings of a holder. {@code token} is only for the connection's own login. */
  public static final class Builder extends Settings<Builder> {
    private String name = "holder";
    private @Nullable IdTokens tokens;
    private boolean fenced;

    /** A listener that has had one message for so long is stuck. */
    long stuckMillis = 30_000;

    /** Credit bounds what one slow id can take, so only many of them reach this limit. */
    long maxIncoming = Math.max(64 << 20, Runtime.getRuntime().maxMemory() / 4);

    private Builder() {}

    @Override
    Builder self() {
      return this;
    }

    /** Sets the user under which the connection logs in. The default is {@code holder}. */
    public Builder name(String user) {
      if (user.isEmpty() || user.contains("/")) {
        throw new IllegalArgumentException("name " + user + ": want a user without a device");
      }
      name = user;
      return this;
    }

    /** Sets who makes the tokens of the ids, and that of the connection unless it has its own. */
    public Builder tokens(IdTokens tokens) {
      this.tokens = Objects.requireNonNull(tokens);
      return this;
    }

    /**
     * Lets each id learn of its loss before its successor begins, and finish before it moves. In
     * return, a lost connection or a pause of about 2 s ends all ids. An id whose listener throws
     * ends too, without finishing, because its state may be broken.
     */
    public Builder fenced() {
      fenced = true;
      return this;
    }

    /** Returns a holder at once, which connects meanwhile. */
    public Holder start() {
      Holder holder = new Holder(this);
      holder.loop.start();
      holder.loop.post(holder.connector::start);
      holder.loop.post(() -> holder.forgetOldMessages(1));
      holder.loop.post(fenced ? holder::checkStuck : holder::checkBacklog);
      return holder;
    }
  }
}
