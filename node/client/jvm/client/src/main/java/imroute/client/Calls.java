package imroute.client;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The calls of one session that have no result yet, in the order of their ids.
 *
 * <p>A call whose {@code channel} is null waits to be sent: there is no login, another query runs,
 * or a failure has caused a pause. {@link #flush} sends those in order. During a pause new changes
 * wait too, because the store refuses a message once it has one with a higher id.
 */
final class Calls {
  /** How long a result may follow the deadline that the node was given. */
  private static final long GRACE_MILLIS = 300;

  static final long MAX_NODE_TIMEOUT = 60_000;
  private static final long NO_DEADLINE = Long.MAX_VALUE / 2;

  private final Session session;
  private final Loop loop;
  private final Map<Long, Call> pending = new LinkedHashMap<>(2);
  private long lastId;
  private long lastIdWithoutAck;
  private int requests;
  private @Nullable Call query;
  private Loop.Timer pause;
  private @Nullable Runnable whenIdle;

  Calls(Session session, Loop loop) {
    this.session = session;
    this.loop = loop;
    this.pause = loop.noTimer;
  }

  void start(Call call) {
    ImrouteException ended = session.endedBy();
    Channel channel = session.channel();
    if (ended != null) {
      call.onFailure.accept(ended);
    } else if (channel == null && call.timeoutMillis == 0) {
      call.onFailure.accept(lost());
    } else if (channel != null && channel.link.isCongested() && call.timeoutMillis != 0) {
      call.onFailure.accept(new ImrouteException(Code.OVERLOADED, "the connection is too slow"));
    } else {
      call.id = ++lastId;
      call.frame.putLong("id", call.id).putLong("order", call.needsOrder() ? call.id : 0);
      call.deadline = Loop.now() + (call.timeoutMillis == 0 ? NO_DEADLINE : call.timeoutMillis);
      if (call.timeoutMillis != 0) {
        call.timer = loop.after(call.timeoutMillis, () -> expire(call, true));
      }
      pending.put(call.id, call);
      requests += call.wantsAnswer ? 1 : 0;
      send(call);
      if (call.wantsAnswer && channel != null) {
        channel.grantCredit();
      }
    }
  }

  /** Returns an id for a frame that gets no result. */
  long nextId() {
    return ++lastId;
  }

  boolean awaitsAnswer() {
    return requests > 0;
  }

  /** Returns whether a call of the application waits. */
  boolean isBusy() {
    for (Call call : pending.values()) {
      if (call.timeoutMillis != 0) {
        return true;
      }
    }
    return false;
  }

  /** Runs a task as soon as no call of the application waits. It replaces an earlier task. */
  void whenIdle(Runnable task) {
    whenIdle = task;
    checkIdle();
  }

  private void checkIdle() {
    Runnable task = whenIdle;
    if (task != null && !isBusy()) {
      whenIdle = null;
      task.run();
    }
  }

  /** Sends what waits. */
  void flush() {
    for (Call call : new ArrayList<>(pending.values())) {
      if (isPending(call)) {
        send(call);
      }
    }
  }

  private boolean isPending(Call call) {
    return pending.get(call.id) == call;
  }

  private void send(Call call) {
    Channel channel = session.channel();
    long left = call.deadline - Loop.now();
    if (channel == null || call.channel != null || call.arrived || left <= 0 || mustWait(call)) {
      return;
    }
    if (call.future != null && call.future.isDone()) {
      fail(call, new ImrouteException(Code.BYE, "the call was cancelled"));
    } else if (session.isTooLarge(call.frame)) {
      refuse(call, new ImrouteException(Code.TOO_LARGE, "the payload is over the node's limit"));
    } else {
      if (call.frame.type().equals("send")) {
        call.frame.putInt("timeout_ms", Math.min(left, MAX_NODE_TIMEOUT));
      }
      call.sends++;
      call.parts.clear();
      channel.write(call.frame);
      call.onSent.run();
      if (call.wantsResult()) {
        moveTo(call, channel);
        query = call.kind == Call.Kind.QUERY ? call : query;
      } else {
        lastIdWithoutAck = call.id;
        succeed(call, new Frame("result").putInt("code", Code.OK.getNumber()));
      }
    }
  }

  private boolean mustWait(Call call) {
    if (call.isLive()) {
      return false;
    }
    return pause.isSet() || (call.kind == Call.Kind.QUERY && query != null);
  }

  private void moveTo(Call call, @Nullable Channel channel) {
    if (call.channel != null) {
      call.channel.link.awaited--;
    }
    if (channel != null) {
      channel.link.awaited++;
    }
    call.channel = channel;
    query = query == call ? null : query;
  }

  /** Takes back what was sent to a login that is no longer the session's. */
  void withdraw(Channel former) {
    pause.cancel();
    for (Call call : new ArrayList<>(pending.values())) {
      if (!isPending(call)) {
        continue;
      }
      if (call.timeoutMillis == 0) {
        fail(call, lost());
      } else if (call.channel == former && call.kind != Call.Kind.ONCE) {
        call.inDoubt = true;
        moveTo(call, null);
      }
    }
  }

  /** Fails the calls that are never repeated, and whose result can no longer come. */
  void closed(Channel channel) {
    for (Call call : new ArrayList<>(pending.values())) {
      if (call.channel == channel) {
        fail(call, new ImrouteException(Code.UNKNOWN, "the connection ended before the result"));
      }
    }
  }

  void end(ImrouteException why) {
    pause.cancel();
    for (Call call : new ArrayList<>(pending.values())) {
      boolean mayHaveEffect = call.sends > 0 && call.future != null;
      fail(call, mayHaveEffect ? ImrouteException.ofSentCall(why) : why);
    }
  }

  private static ImrouteException lost() {
    return new ImrouteException(Code.CONNECTION_LOST, "");
  }

  void result(Channel from, Frame result) {
    long id = result.getLong("id");
    Call call = pending.get(id);
    Code code = result.code();
    if (call == null) {
      boolean isRefusal = !code.isSuccess() && code != Code.TIMEOUT && code != Code.OFFLINE;
      if (isRefusal && id != 0 && id <= lastIdWithoutAck) {
        loop.report(new ImrouteException(result));
      }
    } else if (call.channel != from && code != Code.DELIVERED && code != Code.STORED) {
      return; // of a former login: the result of the repeat counts
    } else if (code.isSuccess() && call.wantsAnswer) {
      call.arrived = true;
      moveTo(call, null);
    } else if (code.isSuccess()) {
      succeed(call, result);
    } else if (call.repeatsAfter(code) && call.deadline > Loop.now()) {
      call.inDoubt |= code != Code.UNAVAILABLE;
      moveTo(call, null);
      if (!pause.isSet()) {
        long millis = Math.max(result.getInt("retry_ms"), Shared.pause(Math.min(call.sends, 5)));
        pause = loop.after(millis, this::flush);
      }
    } else {
      refuse(call, new ImrouteException(result));
    }
  }

  /** Adds a frame to the answer of the call with this id. */
  void part(Channel from, long id, Frame part) {
    Call call = pending.get(id);
    if (call != null && call.channel == from) {
      call.parts.add(part);
    }
  }

  /** Ends a request with its answer, unless the answer is forged. */
  void answer(Frame answer) {
    Call call = pending.get(answer.getLong("re"));
    if (call == null || !call.wantsAnswer || call.sends == 0) {
      return;
    }
    String to = call.frame.getString("to");
    String from = answer.getString("from");
    boolean isService = Call.isForService(call.frame);
    long expected = isService ? Hashes.forService(session.instance, to) : session.publicInstance();
    if (answer.getLong("re_instance") != expected
        || !(isService || from.equals(to) || Recipient.userOf(from).equals(to))) {
      return;
    }
    if (answer.has("fault")) {
      fail(call, ImrouteException.ofFault(answer, call.sends > 1));
    } else {
      succeed(call, answer);
    }
  }

  /** Ends a request that the application has cancelled, and keeps a holder from beginning it. */
  void cancel(Call request) {
    if (!isPending(request)) {
      return;
    }
    fail(request, new ImrouteException(Code.BYE, "the call was cancelled"));
    if (request.sends > 0 && !Call.isForService(request.frame)) {
      Frame cancellation =
          Recipient.client(request.frame.getString("to"))
              .frame("send")
              .put("ack", "owner")
              .putLong("re", request.id)
              .putLong("re_instance", session.publicInstance())
              .putInt("fault", Faults.CANCELLED);
      start(new Call(cancellation).within(session.shared.timeoutMillis));
    }
  }

  private void expire(Call call, boolean withGrace) {
    if (withGrace && call.channel != null) {
      call.timer = loop.after(GRACE_MILLIS, () -> expire(call, false));
    } else if (call.channel != null || call.inDoubt || call.arrived) {
      fail(call, new ImrouteException(Code.TIMEOUT, "no answer in time"));
    } else {
      fail(call, session.unavailable("no node took the call in time"));
    }
  }

  private void refuse(Call call, ImrouteException why) {
    if (call.leavesDoubt(why.getCode())) {
      fail(call, new ImrouteException(Code.UNKNOWN, "a retry got " + why.getMessage(), why));
    } else {
      fail(call, why);
    }
  }

  private void succeed(Call call, Frame result) {
    finish(
        call,
        () -> {
          session.succeeded(call.frame, result);
          call.onResult.accept(result);
        });
  }

  private void fail(Call call, ImrouteException why) {
    finish(call, () -> call.onFailure.accept(why));
    if (call.kind == Call.Kind.CHANGE && why.isOutcomeUnknown() && session.hasSync()) {
      session.sync().mayHaveSucceeded(call.frame);
    }
  }

  private void finish(Call call, Runnable outcome) {
    if (pending.remove(call.id) == null) {
      return;
    }
    requests -= call.wantsAnswer ? 1 : 0;
    boolean wasQuery = query == call;
    moveTo(call, null);
    if (call.timer != null) {
      call.timer.cancel();
    }
    if (wasQuery) {
      flush(); // before the outcome, whose next query would overtake those that wait
    }
    outcome.run();
    checkIdle();
  }
}
