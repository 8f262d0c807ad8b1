package imroute.client;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A client: one id with a connection of its own. It logs in at once, and again after each lost
 * connection, until it is closed or the cluster refuses it permanently.
 *
 * <pre>{@code
 * Imroute client = Imroute.builder()
 *     .url("wss://chat.example.com")
 *     .client("ann/phone")
 *     .token(api::loginToken)
 *     .listener(message -> System.out.println(message.getText()))
 *     .start();
 * client.send(Recipient.user("bob"), "hello").get();
 * }</pre>
 */
public final class Imroute extends Endpoint implements AutoCloseable {
  /** Whether a client has a connection. */
  public enum State {
    /** It has none, and tries to get one. Calls wait. */
    CONNECTING,
    /** It is logged in. */
    CONNECTED,
    /** It has closed its connection in the background, and uses no timer and no network. */
    RESTING,
    /** It was closed, or refused permanently. Make a new one to log in again. */
    ENDED
  }

  private static final long MAX_INCOMING = 16 << 20;
  private static final long CLOSE_MILLIS = 2000;
  private static final Listener NO_LISTENER = message -> {};

  final Outbox outbox;
  final Marks marks;

  private final Records records;
  private final boolean saveViews;
  private final boolean newestFirst;
  private final long since;
  private final Connector connector;
  private final Observers<State> states;
  private final boolean returnIfFree;
  private final int syncLimit;
  private final long restAfterMillis;
  private volatile State state = State.CONNECTING;

  // Owned by the loop.
  private @Nullable Views views;
  private @Nullable SavedViews savedViews;
  private boolean inBackground;
  private boolean loaded;
  private Loop.Timer rest;

  private Imroute(Builder builder) {
    super(
        new Session(
            new Shared(builder, MAX_INCOMING), builder.id, builder.tokenSource, builder.listener));
    session.hasListener = builder.listener != NO_LISTENER;
    if (builder.resume && session.hasListener) { // views need no replay
      session.resume = new Resume(session);
    }
    returnIfFree = builder.returnIfFree;
    syncLimit = builder.syncLimit;
    restAfterMillis = builder.restAfterMillis;
    rest = loop.noTimer;
    states = new Observers<>(loop, this::getState);
    saveViews = builder.saveViews;
    newestFirst = builder.newestFirst;
    since = builder.since;
    records = new Records(session, builder.storage);
    outbox = new Outbox(session, records);
    marks = new Marks(session, records);
    connector = new Connector(session.shared, builder, new Events());
    if (builder.sync || builder.storage != null || builder.revisions) {
      Sync sync = sync();
      sync.position = since;
      sync.fromNow = builder.fromNow;
      sync.revisions = builder.revisions;
      sync.records = builder.storage == null ? null : records;
    }
  }

  /** Returns a builder, which needs at least a url and an id. */
  public static Builder builder() {
    return new Builder();
  }

  private Sync sync() {
    Sync sync = session.sync();
    sync.limit = syncLimit;
    sync.marks = marks;
    return sync;
  }

  private void begin() {
    if (saveViews) {
      savedViews = new SavedViews(loop, records, views());
      views().onChange = savedViews::changed;
    }
    restore();
    loaded = true;
    if (state == State.CONNECTING) {
      connector.start();
    }
  }

  /** Takes what the account has saved. A welcome may show that further records are its own. */
  private void restore() {
    outbox.restore();
    marks.restore();
    if (savedViews == null) { // no recall would reach them any more
      records.take(Records.VIEW).keySet().forEach(records::removeLater);
    } else {
      savedViews.restore();
    }
  }

  /** Makes sure that a login shows and sends only what belongs to its account. */
  private void checkAccount(Frame welcome) {
    if (records.welcomed(welcome) && session.hasSync()) {
      session.sync().startOver(since);
      marks.forget();
      if (savedViews != null) {
        savedViews.forget();
      }
      if (views != null) {
        views.reset();
      }
    }
    restore();
    outbox.checkOwners();
    if (session.hasSync()) {
      session.sync().restore(records);
    }
  }

  private void flushViews() {
    if (savedViews != null) {
      savedViews.flush();
    }
  }

  /**
   * Removes all that this account has in the {@link Storage}: views, unsent messages, read marks
   * and the position. The client saves nothing afterwards. Call it at a logout. It works offline,
   * and also after the client has ended, but then on the calling thread.
   */
  public CompletableFuture<@Nullable Void> eraseSaved() {
    return records.erase();
  }

  /** Returns whether the client has a connection. */
  public State getState() {
    return state;
  }

  /**
   * Returns why the client has ended, or else why it last lost a connection or failed to get one,
   * or null. The text names the cause, such as the certificate, the address, the scheme or the
   * token.
   */
  public @Nullable ImrouteException getLastError() {
    ImrouteException end = session.endedBy();
    return end == null ? session.shared.lastError : end;
  }

  /** Shows the state now and after each change. A slow observer skips to the latest state. */
  public Subscription observeState(Executor executor, Consumer<State> observer) {
    Observers.Observer<State> added = new Observers.Observer<>(loop, executor, observer);
    if (!loop.post(() -> states.add(added))) {
      added.show(State.ENDED);
    }
    return added.subscription(loop, () -> states.remove(added));
  }

  private void setState(State next) {
    if (state != next && state != State.ENDED) {
      state = next;
      states.changed();
    }
  }

  /** Returns the stored conversations. Observing them turns sync and revisions on. */
  public Inbox inbox() {
    return new Inbox(this);
  }

  Views views() {
    if (views == null) {
      boolean hadSync = session.hasSync();
      views = new Views(session, outbox, saveViews, newestFirst);
      outbox.onChange = views::outboxChanged;
      Sync sync = sync();
      sync.fromNow |= !hadSync;
      sync.revisions = true;
      sync.views = views;
      sync.send();
    }
    return views;
  }

  /**
   * Checks the connection at once. Call it when the device's network has changed. Without an answer
   * in half a second, or without a connection, the client logs in again without a pause.
   */
  public void checkNow() {
    loop.post(() -> {
      connector.checkNow();
      if (state == State.RESTING && (outbox.hasPending() || marks.hasPending())) {
        used();
      }
    });
  }

  /**
   * Reports whether the user sees the app. In the background, the client holds back no push
   * notification, and {@linkplain Builder#restAfterMillis rests} after a while. Back in the
   * foreground, it checks its connection at once, and catches up.
   */
  public void setInBackground(boolean background) {
    loop.post(() -> {
      if (background == inBackground) {
        return;
      }
      inBackground = background;
      flushViews();
      reportVisibility();
      if (!background) {
        connector.checkNow();
      }
      used();
    });
  }

  private void reportVisibility() {
    Link link = connector.active();
    if (link != null) {
      link.ping(new Frame("ping").put(inBackground ? "background" : "foreground", true));
    }
  }

  @Override
  void used() {
    if (state == State.RESTING) {
      setState(State.CONNECTING);
      if (loaded) {
        connector.start();
      }
    }
    rest.cancel();
    if (inBackground) {
      rest = loop.after(restAfterMillis, this::restIfIdle);
    }
  }

  private void restIfIdle() {
    if (session.calls.isBusy()) {
      rest = loop.after(1000, this::restIfIdle);
    } else {
      setState(State.RESTING);
      connector.stop();
    }
  }

  /**
   * Ends the client without blocking. It waits up to 2 s for the listener and for the results of
   * calls, and then frees the id. {@link #ended()} completes after that, and the listener gets no
   * further message.
   */
  public void shutdown() {
    loop.post(() -> {
      Runnable end = () -> end(new ImrouteException(Code.BYE, "the client is closed"));
      loop.after(CLOSE_MILLIS, end);
      flushViews();
      Runnable finishConfirmed =
          () -> {
            session.sendsReceipts = false;
            afterWork(end);
          };
      records.afterWrites(() -> afterWork(finishConfirmed));
    });
  }

  /** Runs a task once the listener has had what waits now, and the calls have their results. */
  private void afterWork(Runnable task) {
    session.receiver.afterQueued(() -> session.calls.whenIdle(task));
  }

  /**
   * Does what {@link #shutdown} does, and waits up to 5 s until the client's threads have ended.
   */
  @Override
  public void close() {
    shutdown();
    if (!session.receiver.isCurrentThread()) {
      connector.join(2 * CLOSE_MILLIS);
    }
  }

  private void end(ImrouteException why) {
    if (state == State.ENDED) {
      return;
    }
    // A backlog must not go on and move the saved position, which the next client has read by then.
    session.receiver.closed = why.getCode() == Code.BYE;
    flushViews();
    session.end(why);
    setState(State.ENDED);
    connector.close(() -> {
      announceEnd(why, () -> {});
      loop.stop();
    });
  }

  private final class Events implements Connector.Owner {
    @Override
    public Session nextSession() {
      return session;
    }

    @Override
    public void completeLogin(Frame login) {
      login.put("if_free", returnIfFree && session.epoch() != 0);
    }

    @Override
    public void connected(Link link, Frame welcome) {
      checkAccount(welcome);
      session.open(link.own, welcome);
      if (inBackground) {
        reportVisibility();
      }
      outbox.connected();
      marks.sendAll();
      setState(State.CONNECTED);
      announceConnected();
    }

    @Override
    public void received(Link link, Frame frame) {
      session.receive(link.own, frame);
    }

    @Override
    public void lost(Link link, ImrouteException why) {
      session.closed(link.own);
      if (state == State.CONNECTED && connector.active() == null) {
        setState(State.CONNECTING);
      }
    }

    @Override
    public void refused(ImrouteException why) {
      Code code = why.getCode();
      boolean isShutOut = code == Code.KICKED || code == Code.FORBIDDEN || code == Code.BAD_TOKEN;
      if (saveViews && isShutOut && !session.renewal.gotNoToken()) {
        views().reset(); // the user may be deleted, and no recall would reach the saved views
      }
      end(why);
    }
  }

  /** The settings of a client. */
  public static final class Builder extends Settings<Builder> {
    private String id = "";
    private Listener listener = NO_LISTENER;
    private boolean saveViews;
    private boolean newestFirst;
    private @Nullable Storage storage;
    private boolean sync;
    private long since;
    private int syncLimit;
    private boolean fromNow = true;
    private boolean revisions;
    private boolean returnIfFree = true;
    private long restAfterMillis = 30_000;

    private Builder() {}

    @Override
    Builder self() {
      return this;
    }

    /** Sets the id: a user, or {@code USER/DEVICE}. A second login under one id ends the first. */
    public Builder client(String id) {
      this.id = Objects.requireNonNull(id);
      return this;
    }

    /** Sets who gets messages and events. */
    public Builder listener(Listener listener) {
      this.listener = Objects.requireNonNull(listener);
      return this;
    }

    /**
     * Catches up on all stored messages after a position: the {@link Message#getAt} that the app
     * has handled last. 0 brings the latest 100 messages of every conversation.
     */
    public Builder syncFrom(long at) {
      sync = true;
      since = at;
      fromNow = false;
      return this;
    }

    /** Catches up after each lost connection, but skips what was stored before the first login. */
    public Builder syncFromNow() {
      syncFrom(0).fromNow = true;
      return this;
    }

    /**
     * Limits a catch-up to the latest missed messages of each conversation, at most 1,000. {@link
     * Change#getFirst} shows where they begin.
     */
    public Builder syncLimit(int messages) {
      syncLimit = Sync.checkLimit(messages);
      return this;
    }

    /**
     * Keeps the position and the outbox across restarts, and turns sync on. Of the saved position
     * and that of {@link #syncFrom}, the later one counts.
     */
    public Builder storage(Storage storage) {
      this.storage = Objects.requireNonNull(storage);
      return this;
    }

    /**
     * Also keeps the first 50 conversations, and the last page of 10 recent threads, in the {@link
     * #storage}, so that a start without a network shows them. It needs {@link #client}, which says
     * offline whose views to show, and turns revisions on. The views are erased when the cluster
     * ends the client with {@code KICKED}, {@code FORBIDDEN} or {@code BAD_TOKEN}, and when the
     * {@link TokenSource} reports a logout.
     */
    public Builder saveViews() {
      saveViews = true;
      return this;
    }

    /**
     * Lets an observed thread that has missed more than a page show only the newest one, and leave
     * the rest to {@link MessageThread#loadMore}. Otherwise it first reads all that it has missed,
     * up to 1,000 messages.
     */
    public Builder newestFirst() {
      newestFirst = true;
      return this;
    }

    /**
     * Turns sync on, and reports edits, reactions and the pieces of streams to the listener.
     * Without this, a streamed message comes once, when it ends.
     */
    public Builder revisions() {
      revisions = true;
      return this;
    }

    /**
     * Sets what the client does if it finds a newer login under its id after a lost connection or a
     * rest. With true, the default, it ends with {@code ALREADY_ONLINE}. With false, it evicts that
     * login.
     */
    public Builder returnIfFree(boolean on) {
      returnIfFree = on;
      return this;
    }

    /**
     * Sets how long the client keeps its connection in the background after its last call. The
     * default is 30 s, and {@code Long.MAX_VALUE} means always.
     */
    public Builder restAfterMillis(long millis) {
      restAfterMillis = Settings.positive("restAfterMillis", millis);
      return this;
    }

    /** Returns a client at once, which logs in meanwhile. Calls wait for that. */
    public Imroute start() {
      if (id.isEmpty() && tokenSource == null) {
        throw new IllegalArgumentException("no client id was given");
      }
      if (saveViews && (storage == null || id.isEmpty())) {
        throw new IllegalArgumentException("saveViews needs a storage and a client id");
      }
      Imroute client = new Imroute(this);
      client.loop.start();
      client.records.load(client::begin, client::end);
      return client;
    }
  }
}
