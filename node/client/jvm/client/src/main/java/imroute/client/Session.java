package imroute.client;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of one id, which outlasts its logins. A client has one session, and a holder one for
 * each id. So a session has no thread, and makes its larger parts only when they are needed.
 *
 * <p>When the id moves to another node, two logins overlap. New frames go to the new one at once.
 * But what comes from there is deferred until the former login has ended, because that one still
 * brings earlier messages.
 */
final class Session {
  private static final long FORMER_SILENCE_MILLIS = 2000;

  // Other slots keep a former slot's link from falling silent, so the wait for it has these limits.
  private static final long FORMER_SLOT_MILLIS = 60_000;
  private static final int MAX_DEFERRED = 10_000;

  final Shared shared;
  final @Nullable TokenSource tokenSource;
  final long instance = Shared.random();
  final Calls calls;
  final Renewal renewal;
  final Receiver receiver;

  /** Null if the id does not resume. */
  @Nullable Resume resume;

  /**
   * False once the listener may no longer get what is read, so that no sender is told otherwise.
   */
  boolean sendsReceipts = true;

  boolean hasListener = true;

  private volatile String id;
  private volatile long epoch;
  private volatile @Nullable ImrouteException endedBy;

  private volatile String assumedUser = "";
  private String tenant;
  private long attempt;
  private long publicInstance;
  private int maxPayload;

  /** The epoch of the newest login whose frames are being handled. */
  private long handledEpoch;

  private @Nullable Channel channel;
  private @Nullable Channel former;
  private @Nullable List<Frame> deferred;
  private @Nullable Memberships memberships;
  private @Nullable Watches watches;
  private @Nullable Sync sync;
  @Nullable Work work;
  private @Nullable List<MessageStream> streams;

  Session(Shared shared, String id, @Nullable TokenSource tokenSource, Listener listener) {
    this.shared = shared;
    this.id = id;
    this.tokenSource = tokenSource;
    this.tenant = shared.tenant;
    this.calls = new Calls(this, shared.loop);
    this.renewal = new Renewal(this, shared.loop);
    this.receiver = new Receiver(this, shared, listener);
  }

  String id() {
    return id;
  }

  String user() {
    return id.isEmpty() ? assumedUser : Recipient.userOf(id);
  }

  /** Sets whose saved messages the client shows before its first welcome. */
  void assume(String user, String tenant) {
    this.assumedUser = user;
    this.tenant = tenant;
  }

  /** Returns whether a former login still brings messages. */
  boolean isMoving() {
    return former != null;
  }

  long epoch() {
    return epoch;
  }

  long publicInstance() {
    return publicInstance;
  }

  @Nullable Channel channel() {
    return channel;
  }

  @Nullable ImrouteException endedBy() {
    return endedBy;
  }

  /** Returns the {@code instance} with which the message that has this key comes back. */
  long instanceOfKey(String key) {
    return Hashes.ofSender(Hashes.ofKey(key), tenant, id);
  }

  boolean isTooLarge(Frame frame) {
    return maxPayload > 0 && frame.getPayload().size() > maxPayload;
  }

  Memberships memberships() {
    if (memberships == null) {
      memberships = new Memberships(this);
    }
    return memberships;
  }

  Watches watches() {
    if (watches == null) {
      watches = new Watches(this);
    }
    return watches;
  }

  /** Returns the streams that are open, which end with the session. */
  List<MessageStream> streams() {
    if (streams == null) {
      streams = new ArrayList<>();
    }
    return streams;
  }

  boolean hasSync() {
    return sync != null;
  }

  /** Turns sync on, if it is off. */
  Sync sync() {
    if (sync == null) {
      sync = new Sync(this);
    }
    return sync;
  }

  Frame login(String token) {
    renewal.loggingIn(token);
    return new Frame("login")
        .putInt("version", 1)
        .put("client", id)
        .put("tenant", shared.tenant)
        .putLong("instance", instance)
        .putLong("attempt", ++attempt)
        .put("token", token)
        .put("receipts", true)
        .put("keep", sync != null)
        .put("resume", resume != null);
  }

  /** Returns whether a welcome comes from another cluster, or from one that was set back. */
  boolean isStale(Frame welcome) {
    return Unsigned.above(epoch, welcome.getLong("epoch"));
  }

  /**
   * Returns whether a welcome lacks the resume that the login has asked for. A node leaves it out
   * while it ends its incarnation, so another login follows.
   */
  boolean lacksResume(Frame welcome) {
    return resume != null && !welcome.getBoolean("resume");
  }

  static String cannotResume(Frame welcome) {
    return "node " + welcome.getString("node") + " cannot resume sessions at present";
  }

  void open(Channel opened, Frame welcome) {
    finishFormer();
    former = channel;
    channel = null;
    if (former != null) {
      calls.withdraw(former);
      awaitEndOf(former, former.slot == 0 ? Long.MAX_VALUE : Loop.now() + FORMER_SLOT_MILLIS);
    }
    id = welcome.has("client") ? welcome.getString("client") : id;
    tenant = welcome.getString("tenant");
    epoch = welcome.getLong("epoch");
    handledEpoch = former == null ? epoch : handledEpoch;
    publicInstance = welcome.getLong("instance");
    maxPayload = welcome.getInt("max_payload");
    channel = opened;
    renewal.accepted(opened, welcome);
    if (memberships != null) {
      memberships.restore();
    }
    if (watches != null) {
      watches.restore();
    }
    if (sync != null) {
      sync.loggedIn(welcome.getLong("first"));
    }
    calls.flush();
    if (resume != null) {
      resume.welcomed();
    }
    requestResume();
  }

  /** Asks for the missed messages to many, unless it is too early. */
  void requestResume() {
    boolean isDue = former == null && (sync == null || sync.isSent());
    if (resume != null && isDue && channel != null && !channel.closed) {
      resume.request(channel);
    }
  }

  /** Returns the error of a wait for a login, with the reason why there is no connection. */
  ImrouteException unavailable(String text) {
    ImrouteException cause = shared.outage;
    return new ImrouteException(
        Code.UNAVAILABLE, cause == null ? text : text + " (" + cause.getMessage() + ")", cause);
  }

  private void awaitEndOf(Channel old, long deadline) {
    shared.loop.after(
        FORMER_SILENCE_MILLIS,
        () -> {
          if (old != former) {
            return;
          }
          if (old.link.silenceMillis() < FORMER_SILENCE_MILLIS && Loop.now() < deadline) {
            awaitEndOf(old, deadline);
          } else if (old.slot == 0) {
            old.link.end(new ImrouteException(Code.SUPERSEDED, ""));
          } else {
            finishFormer();
          }
        });
  }

  private void finishFormer() {
    Channel old = former;
    List<Frame> frames = deferred;
    former = null;
    deferred = null;
    handledEpoch = epoch;
    if (old != null) {
      calls.closed(old);
      requestResume();
    }
    for (int i = 0; frames != null && i < frames.size(); i++) {
      if (channel != null) {
        handle(channel, frames.get(i));
      }
    }
  }

  /** A login has ended. */
  void closed(Channel ended) {
    ended.closed = true;
    if (ended == former || ended == channel) {
      finishFormer();
    }
    if (ended == channel) {
      channel = null;
      renewal.stop();
      calls.withdraw(ended);
      calls.closed(ended);
      if (sync != null) {
        sync.readAgain();
      }
    }
  }

  /** Ends the session permanently: its calls fail, and so do later ones. */
  void end(ImrouteException why) {
    if (endedBy != null) {
      return;
    }
    finishFormer();
    endedBy = why;
    channel = null;
    renewal.stop();
    calls.end(why);
    if (streams != null) {
      new ArrayList<>(streams).forEach(stream -> stream.finish(why));
    }
    if (sync != null) {
      sync.readAgain();
    }
  }

  void receive(Channel from, Frame frame) {
    if (from != channel && from != former) {
      return;
    }
    confirm(from, frame);
    if (from == channel && former != null) {
      if (deferred == null) {
        deferred = new ArrayList<>();
      }
      deferred.add(frame);
      if (from.slot != 0 && deferred.size() >= MAX_DEFERRED) {
        finishFormer();
      }
    } else {
      handle(from, frame);
    }
  }

  private void confirm(Channel from, Frame frame) {
    if (sendsReceipts
        && Receipts.isNeededFor(frame)
        && !isOlderThan(from == channel ? epoch : handledEpoch, frame)) {
      if (hasListener || !Receipts.isForListener(frame)) {
        from.link.receipts.add(from, frame);
      } else {
        from.link.receipts.refuse(from, frame);
      }
    }
  }

  private static boolean isOlderThan(long epoch, Frame deliver) {
    return deliver.has("epoch") && Unsigned.above(epoch, deliver.getLong("epoch"));
  }

  /** Takes a message that other slots get too. */
  void receive(Channel from, Delivery bundle) {
    if (from == (former == null ? channel : former)) {
      confirm(from, bundle.frame);
      deliver(from, bundle);
    } else {
      receive(from, bundle.frame);
    }
  }

  private void handle(Channel from, Frame frame) {
    switch (frame.type()) {
      case "result":
        calls.result(from, frame);
        break;
      case "deliver":
        Delivery delivery = new Delivery(frame, shared, null);
        try {
          deliver(from, delivery);
        } finally {
          delivery.release();
        }
        break;
      case "resume":
        if (resume != null) {
          resume.answered(frame);
        }
        break;
      case "entry":
        calls.part(from, frame.getLong("re"), frame);
        break;
      case "roster":
      case "reactions":
      case "blocked":
        calls.part(from, frame.getLong("id"), frame);
        break;
      case "presence":
      case "members":
        if (watches != null && from == channel) {
          watches.receive(frame);
        }
        break;
      default:
        if (frame.type().equals("head") && frame.has("id")) {
          calls.part(from, frame.getLong("id"), frame);
        } else if (frame.type().equals("leave") && !frame.getString("kind").equals("group")) {
          memberships().ended(frame);
        } else if (frame.type().equals("reset") && work != null && work.takes(frame)) {
          work.beginRound(frame);
        } else if (sync != null) {
          sync.receive(frame);
        }
    }
  }

  private void deliver(Channel from, Delivery delivery) {
    Frame frame = delivery.frame;
    if (resume != null) {
      resume.count(delivery);
    }
    boolean takesCredit = !(frame.has("re") && receiver.answersAreFree);
    if (takesCredit) {
      from.takeCredit();
    }
    boolean isStale = isOlderThan(handledEpoch, frame);
    if (isStale || frame.has("re")) {
      if (!isStale) {
        takeAnswer(frame);
        if (frame.getString("ack").equals("client")) {
          from.write(Delivery.ackOf(frame));
        }
      }
      if (takesCredit) {
        from.returnCredit();
      }
    } else if (frame.getString("kind").equals("service")) {
      memberships().request(frame);
      from.returnCredit();
    } else if (delivery.isStored && work != null && work.takes(frame)) {
      work.deliver(from, delivery);
    } else if (delivery.isStored && sync != null) {
      sync.deliver(from, delivery);
    } else if (!hasListener && !delivery.isStored && frame.getString("ack").equals("client")) {
      from.link.receipts.refuse(from, frame);
      from.returnCredit();
    } else {
      receiver.deliver(from, delivery);
    }
  }

  private void takeAnswer(Frame answer) {
    String caller = answer.getString("re_instance");
    if (answer.getInt("fault") == Faults.CANCELLED && caller.equals(answer.getString("instance"))) {
      receiver.waiting.cancel(caller + "-" + answer.getString("re"));
    } else {
      calls.answer(answer);
    }
  }

  /** The session's own changes do not come back from the node, so their results stand in. */
  void succeeded(Frame sent, Frame result) {
    if (sync != null) {
      sync.succeeded(sent, result);
    }
  }

  void permissionsChanged() {
    if (watches != null) {
      watches.restore();
    }
    if (sync != null) {
      sync.readAgain();
    }
  }
}
