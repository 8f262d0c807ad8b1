package imroute.client;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * An id that a {@link Holder} holds. It can do all that a client can, and has no connection or
 * thread of its own. {@link #ended()} tells when it is lost.
 */
public final class Held extends Endpoint {
  // The steps of an orderly move.
  private static final int OFFER = 1;
  private static final int PAUSED = 2;
  private static final int READY = 3;
  private static final int FAILED = 4;
  private static final int RELEASE = 5;
  private static final int MOVE = 6;
  private static final int FINISHED = 7;
  private static final int SEALED = 8;
  private static final int WANTED = 9;
  private static final int WITHDRAWN = 10;
  private static final int STUCK = 12;
  private static final int DUE = 16;
  private static final int WORKING = 17;

  /** How long a first login may take, and how long the node may take to confirm a release. */
  private static final long HOLD_MILLIS = 60_000;

  private static final long KICK_MILLIS = 2000;

  /** A kick is confirmed after this time even if the application's reaction blocks. */
  private static final long CONFIRM_MILLIS = 1000;

  // A move leaves its taker a fifth of its time to register, within these limits.
  private static final long MIN_REGISTER_MILLIS = 100;
  private static final long MAX_REGISTER_MILLIS = 500;

  private static final long MAX_AGE_MILLIS = 0xffffffffL;

  /** The id as the application has named it. */
  final String name;

  private final Holder holder;
  private final HoldOptions options;
  private final @Nullable IdKind kind;
  private final long heldAt = Loop.now();

  // Owned by the loop.
  private Slots.@Nullable Slot login;
  private Loop.Timer timer;
  private Loop.Timer takerDue;
  private @Nullable Due due;
  private long owedAtSeal = -1; // see Waiting.owedBegun; -1 before the seal
  private boolean awaitsToken;
  private boolean leaving;
  private boolean releasing;
  private boolean reportedStuck;
  private int failures;

  private volatile @Nullable Lease lease;
  private volatile boolean closing;
  private volatile boolean broken;
  private volatile long activeAt;

  Held(Holder holder, Session session, HoldOptions options, @Nullable IdKind kind) {
    super(session);
    this.name = session.id();
    this.holder = holder;
    this.options = options;
    this.kind = kind;
    this.timer = loop.noTimer;
    this.takerDue = loop.noTimer;
    session.receiver.gate = this::admits;
    session.receiver.onFailure = holder.fenced ? this::listenerFailed : null;
    session.receiver.answersAreFree = holder.fenced;
    if (session.shared.resume && options.resume && !holder.fenced) { // a fenced id has one login
      session.resume = new Resume(session);
    }
    if (holder.fenced) {
      session.work = new Work(session, kind == null ? 0 : kind.maxAttempts);
    }
    if (options.sync) {
      session.sync().position = options.since;
      session.sync().limit = options.syncLimit;
    }
  }

  /**
   * Returns whether the id has been logged in and has not ended. With a fenced holder, true also
   * means that no successor has started.
   */
  public boolean isHeld() {
    return !broken && isOwner();
  }

  private boolean isOwner() {
    Lease current = lease;
    return session.epoch() != 0
        && session.endedBy() == null
        && (current == null || current.holds());
  }

  /**
   * Gives the id up, after its calls and the messages that have arrived. Returns {@link #ended}.
   */
  public CompletableFuture<ImrouteException> release() {
    loop.post(() -> release(false));
    return ended();
  }

  /**
   * A fenced id takes no message once it may be lost. A plain one still takes those that the node
   * has reported as delivered, but none that it could no longer acknowledge. Neither begins a
   * request whose caller has given up.
   */
  private boolean admits(Message message) {
    if (kind != null) {
      activeAt = Loop.now();
    }
    boolean isOpen = !closing && isHeld();
    return !message.isExpired() && (isOpen || !(holder.fenced || message.wantsAck()));
  }

  /** The id first asks for the seal, so that it can return the messages that are on their way. */
  private void listenerFailed() {
    broken = true;
    loop.post(() -> {
      if (session.receiver.returnsMessages && owedAtSeal < 0) {
        giveUp(true);
      } else {
        endBroken();
      }
    });
  }

  /** The id ends after its queue, so that the callers of waiting requests get their answers. */
  private void endBroken() {
    Runnable end = () -> end(released());
    boolean hasJobs = session.work != null && session.work.hasRounds();
    session.receiver.afterQueued(hasJobs ? () -> whenSettled(end) : end);
  }

  /** Runs a task when the id's calls have their results, and the store has its outcomes. */
  private void whenSettled(Runnable task) {
    if (session.work != null) {
      session.work.flush(options.finishMillis);
    }
    session.calls.whenIdle(task);
  }

  /** Reports a listener that does not return: to the application once, to the node each time. */
  void checkStuck(long afterMillis) {
    Channel channel = session.channel();
    boolean isStuck = channel != null && session.receiver.handlingMillis() >= afterMillis;
    if (isStuck && !reportedStuck) {
      loop.report(new ImrouteException(Code.TIMEOUT, "the listener of " + name + " is stuck"));
    }
    if (channel != null && isStuck) {
      channel.write(step(STUCK));
    }
    reportedStuck = isStuck;
  }

  void begin() {
    timer =
        loop.after(
            kind == null ? HOLD_MILLIS : KICK_MILLIS + HOLD_MILLIS / 2,
            () -> end(session.unavailable("the id was not held in time")));
    holder.logins.add(this);
  }

  boolean needsLogin() {
    Slots.Slot slot = (Slots.Slot) session.channel();
    boolean mayMove = slot == null || (!holder.fenced && slot.connection().isRetired());
    return mayMove && login == null && !awaitsToken && !releasing && session.endedBy() == null;
  }

  /** Logs in on the holder's present connection. It counts among the logins until the answer. */
  void logIn() {
    awaitsToken = true;
    session.shared.fetchToken(session.tokenSource, this::logInWith, this::tokenFailed);
  }

  private void logInWith(String token) {
    awaitsToken = false;
    Slots connection = holder.connections.usable();
    if (connection != null && needsLogin()) {
      login = connection.open(this);
      login.write(loginFrame(token, connection.link));
    } else {
      holder.logins.answered(this);
      retry(0);
    }
  }

  private void tokenFailed(ImrouteException why) {
    awaitsToken = false;
    holder.logins.answered(this);
    if (why.getCode() == Code.FORBIDDEN) {
      end(why);
    } else {
      retry(0);
    }
  }

  private Frame loginFrame(String token, Link link) {
    // A holder that was away must not evict a user who has moved to another server meanwhile.
    boolean mayHaveMoved = session.epoch() != 0 || leaving;
    Frame frame = session.login(token).put("if_free", options.ifFree || mayHaveMoved);
    frame.put("hides_sender", options.sender == HoldOptions.Sender.HIDDEN);
    if (holder.fenced) {
      frame.put("public", options.sender == HoldOptions.Sender.SHOWN);
      frame.putInt("handover", kind == null ? OFFER : PAUSED);
      frame.putInt("timeout_ms", options.finishMillis);
      frame.putInt("revision", Work.REVISION);
    } else {
      frame.putLong("sent", link.sentNow());
    }
    if (!holder.fenced || !options.ifFree) {
      // A first login may have waited out an outage. The node lets it replace only older ones.
      frame.putInt("age_ms", Math.min(Math.max(1, Loop.now() - heldAt), MAX_AGE_MILLIS));
    }
    return frame.putInt("credit", Channel.CREDIT);
  }

  private void retry(long atLeastMillis) {
    if (kind != null) {
      end(
          new ImrouteException(
              Code.UNAVAILABLE, "the id could not be started")); // the node retries
    } else if (session.endedBy() == null) {
      loop.after(Math.max(atLeastMillis, Shared.pause(failures++)), () -> holder.logins.add(this));
    }
  }

  void receive(Slots.Slot slot, Frame frame) {
    if (slot == login) {
      if (frame.type().equals("welcome")) {
        welcomed(slot, frame);
      }
    } else if (frame.type().equals("goaway")) {
      if (frame.getInt("handover") == SEALED) {
        finish(slot, frame.getInt("timeout_ms"));
      }
    } else if (frame.type().equals("pong") && frame.getInt("handover") == WANTED) {
      wanted(slot, frame.getInt("timeout_ms"));
    } else if (frame.type().equals("pong") && frame.getInt("handover") == WITHDRAWN) {
      takerDue.cancel();
    } else if (frame.type().equals("pong") && frame.getInt("handover") == DUE) {
      moveAfterListener();
      if (!releasing) {
        slot.write(step(WORKING));
      }
    } else {
      boolean keepsMessages = session.receiver.returnsMessages ? isOwner() : isHeld();
      if (holder.fenced && !keepsMessages) {
        session.sendsReceipts = false;
      }
      session.receive(slot, frame);
    }
  }

  private void welcomed(Slots.Slot slot, Frame welcome) {
    if (session.lacksResume(welcome)) {
      slot.write(new Frame("bye"));
      Frame kick = new Frame("kick").putInt("code", Code.UNAVAILABLE.getNumber());
      slotEnded(slot, kick.put("text", Session.cannotResume(welcome)));
      return;
    }
    answered(slot);
    if (session.endedBy() != null) {
      return; // its bye is on the way
    }
    if (session.isStale(welcome)) {
      slot.write(new Frame("bye"));
      end(new ImrouteException(Code.CONNECTION_LOST, "the epoch has fallen"));
      return;
    }
    timer.cancel();
    failures = 0;
    lease = slot.connection().lease;
    session.receiver.returnsMessages = holder.fenced;
    session.open(slot, welcome);
    holder.welcomed(this, options.ifFree);
    announceConnected();
    if (kind != null) {
      open(slot, kind);
    }
    holder.logins.add(this); // the holder may have moved on during this login
  }

  private void answered(Slots.Slot slot) {
    if (slot == login) {
      login = null;
      holder.logins.answered(this);
    }
  }

  private static Frame step(int number) {
    return new Frame("ping").putInt("handover", number);
  }

  private void open(Slots.Slot slot, IdKind of) {
    session.receiver.tell(none -> {
      Frame outcome = step(FAILED).put("text", "the id could not be opened");
      try {
        if (isHeld()) {
          session.receiver.listener = Objects.requireNonNull(of.opener.open(this), "listener");
          outcome = step(READY).putInt("timeout_ms", options.finishMillis);
        }
      } finally {
        Frame step = outcome;
        activeAt = Loop.now();
        loop.post(() -> {
          if (session.work != null && step.getInt("handover") == READY) {
            session.work.start(slot);
          }
          slot.write(step);
        });
      }
    });
    releaseIfIdle(of.idleMillis, of.idleMillis);
  }

  private void releaseIfIdle(long idleMillis, long checkAfter) {
    timer =
        loop.after(
            checkAfter,
            () -> {
              long left = activeAt + idleMillis - Loop.now();
              if (left > 0 || session.receiver.isBusy() || session.calls.isBusy()) {
                releaseIfIdle(idleMillis, left > 0 ? left : idleMillis);
              } else {
                release(false);
              }
            });
  }

  /**
   * The last message has come. Once it is handled, the state is saved and the id passes on. A
   * backlog gets only four fifths of the time, because it must not cost the state.
   */
  private void finish(Slots.Slot slot, long millis) {
    owedAtSeal = session.receiver.waiting.owedBegun();
    if (session.work != null) {
      session.work.sealed(due != null && due.hadSlow() ? this::stopHandling : null);
    }
    if (broken) {
      endBroken();
      return;
    }
    loop.after(millis - millis / 5, this::stopHandling);
    session.receiver.tell(listener -> {
      if (isHeld()) {
        listener.onFinish();
      }
    });
    session.receiver.afterQueued(() -> whenSettled(() -> slot.write(step(FINISHED))));
  }

  private void stopHandling() {
    closing = true;
    session.receiver.returnWaiting();
  }

  /** Ends the move in time for a taker, unless that would cost the state or a backlog. */
  private void wanted(Slots.Slot slot, long millis) {
    if (millis < MIN_REGISTER_MILLIS || takerDue.isSet()) {
      return;
    }
    long reserve = Math.min(Math.max(millis / 5, MIN_REGISTER_MILLIS), MAX_REGISTER_MILLIS);
    takerDue =
        loop.after(
            millis - reserve,
            () -> {
              boolean mayYield = owedAtSeal >= 0 && !closing && !savesState();
              if (mayYield && !session.receiver.waiting.hasBacklog(owedAtSeal)) {
                stopHandling();
                loop.post(() -> whenSettled(() -> slot.write(step(FINISHED))));
              }
            });
  }

  /** An id of a kind may still be opening, and get a listener with onFinish. */
  private boolean savesState() {
    try {
      Class<?> type = session.receiver.listener.getClass();
      boolean isOpening = kind != null && activeAt == 0;
      return isOpening || type.getMethod("onFinish").getDeclaringClass() != Listener.class;
    } catch (NoSuchMethodException e) {
      return true; // an obfuscator has renamed it
    }
  }

  /**
   * Begins a release. With {@code forSuccessor}, messages wait a moment for the next holder.
   *
   * <p>A plain id first works on until its calls have their results. Otherwise a user who writes
   * and leaves before the welcome would lose the message, and two ids that leave at once would wait
   * for each other's acknowledgements.
   */
  void release(boolean forSuccessor) {
    if (holder.fenced || !session.calls.isBusy()) {
      giveUp(forSuccessor);
    } else if (!leaving) {
      leaving = true;
      loop.after(options.finishMillis, () -> giveUp(forSuccessor));
      session.calls.whenIdle(() -> giveUp(forSuccessor));
    }
  }

  /** Gives the id up because its holder closes, which may take so long. */
  void leaveWithin(long millis) {
    if (holder.fenced) {
      moveAfterListener();
      if (!releasing) {
        loop.after(Math.max(millis - options.finishMillis, 0), () -> giveUp(true));
      }
    } else {
      release(true);
    }
  }

  private void moveAfterListener() {
    if (due == null) {
      due = new Due(session, options.finishMillis, () -> giveUp(true));
      due.check();
    }
  }

  private void giveUp(boolean forSuccessor) {
    if (releasing || session.endedBy() != null) {
      return;
    }
    releasing = true;
    if (session.work != null) {
      session.work.awaitSeal();
    }
    Channel channel = session.channel();
    if (channel == null || login != null) {
      end(released());
      return;
    }
    timer.cancel();
    timer = loop.after(options.finishMillis + KICK_MILLIS, () -> end(released()));
    if (holder.fenced) {
      channel.write(step(forSuccessor ? MOVE : RELEASE));
      return;
    }
    session.receiver.tell(listener -> closing = true);
    session.receiver.afterQueued(
        () -> session.calls.whenIdle(() -> channel.write(new Frame("bye"))));
  }

  /** Returns why the holder has given the id up. A failure must not look like an orderly end. */
  private ImrouteException released() {
    return broken
        ? new ImrouteException(Code.INTERNAL, "the id's listener has failed")
        : new ImrouteException(Code.BYE, "the id was released");
  }

  /** The node has ended a slot, or has refused its login. */
  void slotEnded(Slots.Slot slot, Frame kick) {
    ImrouteException why = new ImrouteException(kick);
    if (slot == login) {
      holder.connections.refused(slot.connection(), why, kick.getBoolean("full"));
    }
    boolean wasLogin = slot == login;
    boolean wasCurrent = slot == session.channel();
    Code code = why.getCode();
    answered(slot);
    session.closed(slot);
    Runnable confirm = () -> slot.connection().confirm(slot);
    if (holder.fenced && wasCurrent) {
      loop.after(CONFIRM_MILLIS, confirm);
      end(broken ? released() : why, () -> loop.post(confirm));
      return;
    }
    confirm.run();
    boolean isFinal = why.getRetryClass() == RetryClass.FINAL && code != Code.SUPERSEDED;
    isFinal &= !session.renewal.isFailedFetch(code, wasLogin);
    if (isFinal || releasing || session.renewal.isHopeless(code, wasLogin)) {
      end(why);
    } else if (wasLogin || wasCurrent) {
      boolean hasOtherNode = kick.getBoolean("full") && holder.connections.hasCapacity();
      retry(hasOtherNode ? 0 : why.getRetryAfterMillis());
    }
  }

  void connectionLost(Slots.Slot slot, ImrouteException why) {
    boolean wasCurrent = slot == session.channel();
    answered(slot);
    session.closed(slot);
    if (releasing && wasCurrent) {
      end(released());
    } else if ((holder.fenced && wasCurrent) || kind != null) {
      end(why);
    } else {
      holder.logins.add(this);
    }
  }

  /** Returns whether a later hold of the same id must end this one, which could else replace it. */
  boolean mayTakeOver() {
    return session.epoch() == 0 && !leaving;
  }

  void end(ImrouteException why) {
    end(why, () -> {});
  }

  private void end(ImrouteException why, Runnable whenTold) {
    if (session.endedBy() != null) {
      return;
    }
    Channel channel = session.channel();
    timer.cancel();
    session.end(why);
    if (session.work != null) {
      session.work.sealed(this::stopHandling); // a stored message may still wait for the seal
    }
    if (channel != null) {
      channel.write(new Frame("bye"));
    }
    if (login != null) {
      login.write(new Frame("bye"));
    }
    Receiver receiver = session.receiver;
    if (receiver.isStalled(options.finishMillis)) {
      receiver.abandon();
    } else if (receiver.listener instanceof AsyncListener && receiver.isBusy()) {
      holder.abandonWhenStalled(options.finishMillis, receiver);
    }
    announceEnd(why, whenTold);
    holder.forget(this);
  }
}
