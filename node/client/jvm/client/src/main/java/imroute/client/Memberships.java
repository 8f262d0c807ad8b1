package imroute.client;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The groups and services of a session, which each login joins again. */
final class Memberships {
  private final Session session;
  final Set<String> groups = new LinkedHashSet<>(2);
  private @Nullable Map<String, Served> services;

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

  void restore() {
    for (String group : new ArrayList<>(groups)) {
      rejoin(Recipient.group(group), new Frame("join").put("to", group));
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
