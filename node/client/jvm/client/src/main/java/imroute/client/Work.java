package imroute.client;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The jobs of a fenced id. The node has the rules: the id asks it before each job, and reports the
 * outcome. An id whose kind has {@link IdKind#sync} asks for its rounds, which have all its stored
 * messages. For any other id, the node begins rounds with only the jobs.
 */
final class Work {
  /** In a login, it tells the node that the id takes the rounds which the node begins. */
  static final int REVISION = 7;

  // The steps, in the field handover.
  private static final int WORK = 30;
  private static final int BEGIN = 31;
  private static final int END = 32;
  private static final int FLUSH = 33;

  /** Of an error, in code points. The node takes 1024 bytes. */
  private static final int MAX_TEXT = 250;

  private final Session session;

  /** Of a kind with sync, or 0 if the node begins the rounds. */
  private final int maxAttempts;

  // Owned by the loop.
  private Round round = new Round(0);
  private boolean unflushed;
  private boolean isSealed;
  private boolean isOpen;
  private boolean awaitsSeal;
  private @Nullable Runnable deferred;
  private @Nullable Runnable leaveAll;

  /**
   * The messages after one reset frame. Those that have not begun when it is over come again, or go
   * to the next holder.
   */
  static final class Round {
    final int number;
    volatile boolean isOver;

    Round(int number) {
      this.number = number;
      this.isOver = number == 0;
    }
  }

  Work(Session session, int maxAttempts) {
    this.session = session;
    this.maxAttempts = maxAttempts;
  }

  /** With sync, asks for the messages that have waited. It must precede the step that opens. */
  void start(Channel channel) {
    if (maxAttempts > 0) {
      Frame sync = new Frame("sync").putLong("id", session.calls.nextId());
      channel.write(sync.putInt("handover", WORK).putInt("limit", maxAttempts));
    }
  }

  /** Returns whether a reset or the deliver of a stored message belongs to the rounds. */
  boolean takes(Frame frame) {
    return maxAttempts > 0 || frame.getInt("handover") == WORK;
  }

  boolean hasRounds() {
    return round.number != 0;
  }

  void beginRound(Frame reset) {
    round.isOver = true;
    round = new Round(reset.getInt("count"));
  }

  /** Lets no further message begin before the seal, which decides whether this holder gets it. */
  void awaitSeal() {
    awaitsSeal = true;
  }

  /** Returns whether the node has been asked about a message whose outcome it does not have. */
  boolean isOpen() {
    return isOpen;
  }

  /**
   * From now on, the next holder gets the messages that no live one waits for. With {@code
   * leaveAll} it gets the others too, and that task must keep the live ones from passing them.
   */
  void sealed(@Nullable Runnable leaveAll) {
    this.isSealed = true;
    this.leaveAll = leaveAll;
    Runnable question = deferred;
    deferred = null;
    if (question != null) {
      question.run();
    }
  }

  void deliver(Channel from, Delivery delivery) {
    if (round.isOver) {
      from.returnCredit();
    } else {
      session.receiver.deliverWork(from, delivery, this, round);
    }
  }

  /** Returns a future for the number of the attempt, or for 0 if the message must be skipped. */
  CompletableFuture<Integer> ask(Round of, long at) {
    CompletableFuture<Integer> attempt = new CompletableFuture<>();
    if (!session.shared.loop.post(() -> ask(of, at, attempt))) {
      attempt.complete(0);
    }
    return attempt;
  }

  private void ask(Round of, long at, CompletableFuture<Integer> attempt) {
    if (awaitsSeal && !isSealed) {
      deferred = () -> ask(of, at, attempt);
      return;
    }
    if (isSealed && (leaveAll != null || session.receiver.waiting.isEmpty())) {
      if (leaveAll != null) {
        leaveAll.run();
      }
      of.isOver = true;
      attempt.complete(0);
      return;
    }
    unflushed = true;
    isOpen = true;
    Call call = new Call(step(BEGIN).putLong("at", at).putInt("count", of.number)).oneAttempt();
    call.onResult = result -> attempt.complete(result.getInt("count"));
    call.onFailure =
        why -> {
          isOpen = false;
          if (why.getCode() != Code.GONE) {
            of.isOver = true;
          }
          attempt.complete(0);
        };
    session.calls.start(call);
  }

  void done(long at) {
    end(() -> step(END).putLong("at", at));
  }

  void failed(long at, Failure failure) {
    end(() -> describe(failure).putLong("at", at));
  }

  private Frame describe(Failure failure) {
    String why = failure.text;
    int length = Math.min(why.codePointCount(0, why.length()), MAX_TEXT);
    Frame end = step(END).putInt("code", Code.REFUSED.getNumber());
    end.put("text", why.substring(0, why.offsetByCodePoints(0, length)));
    if (failure.kind == Failure.Kind.INTERRUPTED && (awaitsSeal || isSealed)) {
      return end.put("claim", "waiting"); // a move uses no attempt
    }
    if (failure.kind == Failure.Kind.PERMANENT) {
      return end.put("claim", "failed");
    }
    return end.putInt("retry_ms", failure.retryMillis);
  }

  void notBegun(Round of, long at) {
    of.isOver = true;
    end(() -> step(END).putLong("at", at).putInt("code", Code.UNAVAILABLE.getNumber()));
  }

  /** Keeps the session's calls busy until the store has the outcomes so far. */
  void flush(long withinMillis) {
    if (unflushed) {
      unflushed = false;
      session.calls.start(new Call(step(FLUSH)).within(withinMillis));
    }
  }

  /** Makes the step in the loop, and writes it. */
  private void end(Supplier<Frame> step) {
    session.shared.loop.post(() -> {
      isOpen = false;
      Channel channel = session.channel();
      if (channel != null) {
        channel.write(step.get());
      }
    });
  }

  private static Frame step(int number) {
    return new Frame("ping").putInt("handover", number);
  }
}
