package imroute.client;

import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Catches up on stored conversations after each login, and keeps the position.
 *
 * <p>There are two positions. The loop's is the last change that was read: it drops repeats, and
 * the next login continues from it. The saved one is the last change that the listener has handled,
 * and the next start of the app continues from that.
 *
 * <p>Only a listener needs the missed changes, because views read their content again. So without a
 * listener each login syncs from now, and with one the observed views read ahead of the backlog.
 */
final class Sync {
  /** How many messages of each conversation a node gives a client without a position. */
  private static final int NEW_DEVICE_LIMIT = 100;

  private final Session session;

  long position;

  /** 0 means everything after the position. */
  int limit;

  boolean fromNow;
  boolean revisions;
  @Nullable Records records;
  @Nullable Marks marks;
  @Nullable Views views;

  private @Nullable Channel sentOn;
  private @Nullable Channel caughtUpOn;

  /** Whether a new device's first sync is unfinished. Its position is then of an old message. */
  private boolean isFirst;

  /**
   * Whether a sync has ended. An empty store leaves the position at 0, but the device is not new.
   */
  private boolean hasSynced;

  /** Whether the listener has failed at a message. The saved position then stays before that. */
  private volatile boolean hasUnhandled;

  Sync(Session session) {
    this.session = session;
  }

  static int checkLimit(int messages) {
    if (messages < 1 || messages > 1000) {
      throw new IllegalArgumentException("syncLimit must be 1 to 1,000, and is " + messages);
    }
    return messages;
  }

  /** Returns whether the present login has caught up, so that views may read. */
  boolean isCurrent() {
    return caughtUpOn != null && caughtUpOn == session.channel();
  }

  /** Returns whether the present login has sent its sync, which joins the persistent groups. */
  boolean isSent() {
    return sentOn != null && sentOn == session.channel();
  }

  /** Forgets what was read. */
  void startOver(long at) {
    position = at;
    hasSynced = false;
    isFirst = false;
  }

  private boolean isNew() {
    return position == 0 && !hasSynced;
  }

  /** No change after this login has a position below firstStored, which is 0 if unknown. */
  void loggedIn(long firstStored) {
    Channel channel = session.channel();
    if (!session.hasListener) {
      startOver(0);
      fromNow = true;
    }
    readAgain();
    // The sync also joins the persistent groups, which a move needs at once.
    boolean beginsNow = fromNow && isNew();
    if (views == null || beginsNow || session.isMoving()) {
      send();
      if (beginsNow && session.hasListener && firstStored != 0) {
        beginAt(firstStored - 1);
      }
      return;
    }
    views.readEarly(() -> {
      if (channel == session.channel()) {
        send();
      }
    });
  }

  /** If its result gets lost, a second sync from now would skip what was stored in between. */
  private void beginAt(long at) {
    position = at;
    hasSynced = true;
    tell(new Frame().putLong("at", at), listener -> {});
  }

  /** Sends sync, if there is a login. */
  void send() {
    Channel channel = session.channel();
    boolean continuesFirst = isFirst && !isNew();
    isFirst = continuesFirst || (isNew() && !fromNow && channel != null);
    Frame frame =
        new Frame("sync")
            .put("keep", true)
            .putLong("first", 1)
            .putLong("at", position)
            .putLong("after", position == 0 && hasSynced ? 1 : 0)
            .putInt("limit", limit == 0 && continuesFirst ? NEW_DEVICE_LIMIT : limit)
            .put("from_now", fromNow && isNew())
            .putInt("revision", revisions ? 3 : 2)
            .put("end", !revisions)
            .put("recount", views != null);
    Call call = new Call(frame).forThisLogin();
    call.onSent =
        () -> {
          sentOn = channel;
          session.shared.loop.post(session::requestResume); // after the joins that wait
        };
    call.onResult =
        result -> {
          long at = result.getLong("at");
          if (advance(at) || isNew()) {
            tell(result, listener -> {});
          }
          hasSynced = true;
          caughtUp(channel);
        };
    call.onFailure =
        why -> {
          if (channel != null && channel == session.channel()) {
            if (why.getCode() != Code.UNAVAILABLE) {
              session.shared.loop.report(why);
            }
            caughtUp(channel);
          }
        };
    caughtUpOn = null;
    session.calls.start(call);
  }

  private void caughtUp(@Nullable Channel channel) {
    caughtUpOn = channel;
    isFirst = false;
    readAgain();
  }

  void readAgain() {
    if (views != null) {
      views.readAgain();
    }
  }

  private boolean advance(long at) {
    boolean isLater = Unsigned.above(at, position);
    position = isLater ? at : position;
    return isLater;
  }

  void deliver(Channel from, Delivery stored) {
    if (advance(stored.id)) {
      showLive(stored.frame);
      session.receiver.deliverStored(from, stored, handled -> saveAfter(stored.id, handled));
    } else {
      from.returnCredit();
    }
  }

  void receive(Frame frame) {
    if (frame.type().equals("reset")) {
      reset(frame);
      return;
    }
    boolean isRevision = Revision.isOne(frame);
    if (!isRevision && !Change.isOne(frame)) {
      return;
    }
    if (frame.type().equals("head") || !frame.has("at")) {
      showLive(frame);
      session.receiver.tell(listener -> listener.onChange(new Change(frame)));
    } else if (advance(frame.getLong("at"))) {
      showLive(frame);
      if (isRevision) {
        Revision revision = new Revision(frame, session.user());
        tell(frame, listener -> listener.onRevision(revision));
      } else {
        tell(frame, listener -> listener.onChange(new Change(frame)));
      }
    }
  }

  private void reset(Frame frame) {
    startOver(frame.getLong("at"));
    fromNow = false;
    isFirst = isNew() && !isCurrent();
    if (views != null) {
      views.reset();
    }
    if (marks != null) {
      marks.clear();
    }
    tell(
        frame,
        listener -> {
          hasUnhandled = false; // the saved position is void
          listener.onReset();
        });
  }

  /** Tells the listener, and then saves the frame's position. */
  private void tell(Frame frame, Receiver.Event event) {
    session.receiver.tell(
        frame.weight(),
        listener -> {
          try {
            event.tell(listener);
          } finally {
            save(frame.getLong("at"));
          }
        });
  }

  private void saveAfter(long message, boolean handled) {
    if (!handled) {
      hasUnhandled = true;
    }
    save(message);
  }

  private void save(long at) {
    try {
      if (records != null && !hasUnhandled) {
        save(records, at);
      }
    } catch (IOException e) {
      session.shared.loop.report(e);
    }
  }

  private static String positionKey(Records records) {
    return records.keyFor(Records.POSITION + "-", "");
  }

  private static void save(Records records, long at) throws IOException {
    records.put(positionKey(records), new Frame().putLong("at", at));
  }

  /**
   * Takes the saved position of the account that has logged in, and adopts one without an owner.
   */
  void restore(Records from) {
    Map<String, Frame> saved = from.take(Records.POSITION);
    for (Frame record : saved.values()) {
      advance(record.getLong("at"));
      hasSynced = true;
    }
    saved.remove(positionKey(from));
    long at = position;
    for (String adopted : saved.keySet()) {
      session.receiver.tell(listener -> { // in this queue, no later position is saved first
        save(from, at);
        from.remove(adopted);
      });
    }
  }

  /** Views may be ahead of the backlog, and read again after it. Only a recall should not wait. */
  private void showLive(Frame change) {
    if (isCurrent() || (change.type().equals("recall") && !change.has("first"))) {
      show(change);
    }
  }

  private void show(Frame change) {
    if (views != null) {
      views.apply(change);
    }
  }

  /** Lets the views read a conversation in which an own change may have taken effect unnoticed. */
  void mayHaveSucceeded(Frame sent) {
    String type = sent.type();
    if (type.equals("join") || type.equals("leave")) {
      show(Recipient.group(sent.getString("to")).frame("head"));
    } else if (type.equals("recall") || (type.equals("send") && !sent.has("instance"))) {
      show(Recipient.of(sent).frame("head"));
    } else if (type.equals("mark")) {
      show(Recipient.of(sent).frame("head").putLong("seq", sent.getLong("seq")));
    }
  }

  /** Shows the views the session's own change, as the frame that other devices get for it. */
  void succeeded(Frame sent, Frame result) {
    String type = sent.type();
    boolean keep = sent.getBoolean("keep");
    if (type.equals("mark") && marks != null) {
      marks.ended(Recipient.of(sent).asConversation(), sent.getLong("seq"), null);
    }
    if (views == null) {
      return;
    }
    if (type.equals("mark") || type.equals("recall")) {
      show(sent.copy().put("client", session.id()));
    } else if (keep && type.equals("leave")) {
      show(Recipient.group(sent.getString("to")).frame("leave"));
    } else if (keep && type.equals("join")) {
      show(Recipient.group(sent.getString("to")).frame("head"));
    } else if (keep && type.equals("send") && !SendOptions.schedules(sent) && result.has("seq")) {
      show(Recipient.of(sent).frame("head").putLong("seq", result.getLong("seq")).put("own", true));
    }
  }
}
