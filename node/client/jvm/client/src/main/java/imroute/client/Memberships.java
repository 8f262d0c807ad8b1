package imroute.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The groups and services of a session, which each login joins again. */
final class Memberships {
  private final Session session;
  final Set<String> groups = new LinkedHashSet<>(2);
  private @Nullable Map<String, Served> services;

  /** For each group, the application's latest join or leave while that has no result. */
  private @Nullable Map<String, Call> changes;

  private int rejoining;

  private static final class Served {
    final Service service;
    final int concurrency;

    Served(Service service, int concurrency) {
      this.service = service;
      this.concurrency = concurrency;
    }
  }

  Memberships(Session session) {
    this.session = session;
  }

  private Map<String, Served> services() {
    if (services == null) {
      services = new LinkedHashMap<>();
    }
    return services;
  }

  static Frame joinService(String name, int concurrency) {
    return Recipient.service(name).frame("join").putInt("count", concurrency);
  }

  /** Returns false if the session serves that name already. */
  boolean serve(String name, int concurrency, Service service) {
    return services().putIfAbsent(name, new Served(service, concurrency)) == null;
  }

  /** Returns whether the session served that name with this handler. */
  boolean stopServing(String name, Service service) {
    Served served = services().get(name);
    return served != null && served.service == service && services().remove(name) != null;
  }

  /**
   * Starts a join or leave of the application. With resume, it also counts after a temporary
   * failure. A call that was overtaken by a later one for the same group does not count.
   */
  void change(Call call) {
    if (changes == null) {
      changes = new HashMap<>(2);
    }
    changes.put(call.frame.getString("to"), call);
    Consumer<Frame> succeeded = result -> changed(call, null);
    Consumer<ImrouteException> failed = why -> changed(call, why);
    call.onResult = succeeded.andThen(call.onResult);
    call.onFailure = failed.andThen(call.onFailure);
    session.calls.start(call);
  }

  private boolean isChanging(String group) {
    return changes != null && changes.containsKey(group);
  }

  private void changed(Call call, @Nullable ImrouteException error) {
    String group = call.frame.getString("to");
    boolean joins = call.frame.type().equals("join");
    boolean wasOvertaken = !isChanging(group);
    if (changes != null && changes.remove(group, call) && changes.isEmpty()) {
      changes = null;
    }
    if (error != null && (!session.shared.resume || error.getRetryClass() == RetryClass.FINAL)) {
      return;
    }
    if (!wasOvertaken && joins) {
      groups.add(group);
    } else if (!wasOvertaken) {
      groups.remove(group);
    }
    if (error != null || groups.contains(group) != joins) {
      correct(group);
    }
  }

  private void correct(String group) {
    if (!isChanging(group)) {
      enforce(group, true);
    }
  }

  /** Joins or leaves as {@code groups} says, and repeats that for as long as the login lasts. */
  private void enforce(String group, boolean isLate) {
    boolean joins = groups.contains(group);
    Call call = new Call(new Frame(joins ? "join" : "leave").put("to", group)).forThisLogin();
    call.onResult =
        result -> {
          rejoining--;
          boolean wasRepeated = call.sends > 1;
          if (wasRepeated && groups.contains(group) != joins) {
            correct(group); // the repeat has undone a later call
          }
          joined(joins && (isLate || wasRepeated));
        };
    call.onFailure =
        why -> {
          rejoining--;
          if (session.channel() == null) {
            return;
          }
          if (joins) {
            ended(Recipient.group(group));
          }
          joined(false);
        };
    rejoining++;
    session.calls.start(call);
  }

  private void joined(boolean withGap) {
    if (session.resume != null) {
      session.resume.joined(withGap);
    }
  }

  boolean isRejoining() {
    return rejoining > 0;
  }

  void restore() {
    for (String group : new ArrayList<>(groups)) {
      enforce(group, false);
    }
    if (services != null) {
      services.forEach(
          (name, served) -> rejoin(Recipient.service(name), joinService(name, served.concurrency)));
    }
  }

  private void rejoin(Recipient what, Frame join) {
    Call call = new Call(join).forThisLogin();
    call.onFailure =
        why -> {
          if (session.channel() != null) {
            ended(what);
          }
        };
    session.calls.start(call);
  }

  void ended(Frame leave) {
    String name = leave.getString("to");
    boolean isService = leave.getString("kind").equals("service");
    ended(isService ? Recipient.service(name) : Recipient.group(name));
  }

  private void ended(Recipient what) {
    if (what.getKind() == Recipient.Kind.SERVICE) {
      services().remove(what.getName());
    } else {
      groups.remove(what.getName());
    }
    session.receiver.tell(listener -> listener.onLeft(what));
  }

  /** Runs a request to a service, and sees to it that it gets exactly one answer. */
  void request(Frame frame) {
    Message request = new Message(frame, session);
    Served served = services().get(frame.getString("to"));
    if (served == null) {
      request.fail(Faults.NOT_SERVING, "the instance no longer serves");
      return;
    }
    Shared shared = session.shared;
    long millis = Math.min(request.getMillisLeft(), 60_000);
    request.expectAnswer(
        shared.loop.after(millis, () -> request.fail(Faults.TOO_SLOW, "the handler was too slow")));
    // A queue of its own lets requests run beside each other.
    new Serial(shared.loop, shared.callbacks).execute(() -> run(served.service, request));
  }

  private void run(Service service, Message request) {
    if (request.isExpired()) {
      return; // its timer answers
    }
    if (!session.receiver.admits(request)) {
      request.fail(Faults.NOT_SERVING, "the id is no longer held");
      return;
    }
    try {
      service.handle(request);
    } catch (Throwable e) {
      request.fail(Faults.HANDLER_FAILED, "the handler failed");
      session.shared.loop.report(e);
    }
  }
}
