package imroute.client;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The kinds that a holder has declared, which each of its connections declares again. */
final class Kinds {
  private final Holder holder;
  private final Loop loop;
  private final Map<String, Declared> kinds = new LinkedHashMap<>();

  /** The number of declarations that wait for their result. */
  private int unanswered;

  private static final class Declared {
    final IdKind kind;
    final CompletableFuture<Subscription> future;
    final Set<Slots> declaredOn = new HashSet<>();
    boolean accepted;

    Declared(IdKind kind, CompletableFuture<Subscription> future) {
      this.kind = kind;
      this.future = future;
    }
  }

  Kinds(Holder holder, Loop loop) {
    this.holder = holder;
    this.loop = loop;
  }

  void add(IdKind kind, CompletableFuture<Subscription> future) {
    if (kinds.putIfAbsent(kind.pattern, new Declared(kind, future)) == null) {
      declareAll();
    } else {
      loop.fail(future, new ImrouteException(Code.BAD_REQUEST, "the kind is declared already"));
    }
  }

  /** Declares the kinds that the present connection lacks. */
  void declareAll() {
    Slots connection = holder.connections.usable();
    for (Declared declared : new ArrayList<>(kinds.values())) {
      if (connection != null && declared.declaredOn.add(connection)) {
        declare(declared, connection);
      }
    }
  }

  private void declare(Declared declared, Slots connection) {
    unanswered++;
    Call call = new Call(declared.kind.declaration(!declared.accepted)).forThisLogin();
    call.onResult =
        result -> {
          answered();
          declared.accepted = true;
          loop.complete(declared.future, () -> loop.post(() -> withdraw(declared)));
        };
    call.onFailure =
        why -> {
          answered();
          if (connection != holder.connections.usable()) {
            return; // the next connection declares it
          }
          if (declared.accepted) {
            loop.report(why);
          } else {
            kinds.remove(declared.kind.pattern, declared);
            loop.fail(declared.future, why);
          }
        };
    connection.link.own.session.calls.start(call);
  }

  private void answered() {
    unanswered--;
    holder.connections.closeUnused();
  }

  /** Returns whether the node of this connection has answered the declarations of all kinds. */
  boolean areDeclaredOn(Slots connection) {
    return unanswered == 0
        && kinds.values().stream().allMatch(declared -> declared.declaredOn.contains(connection));
  }

  void lost(Slots connection) {
    kinds.values().forEach(declared -> declared.declaredOn.remove(connection));
  }

  private void withdraw(Declared declared) {
    if (!kinds.remove(declared.kind.pattern, declared)) {
      return;
    }
    for (Slots connection : declared.declaredOn) {
      Frame end = new Frame("declare").put("to", declared.kind.pattern).put("end", true);
      connection.link.own.session.calls.start(new Call(end).forThisLogin());
    }
  }

  void withdrawAll(ImrouteException why) {
    for (Declared declared : new ArrayList<>(kinds.values())) {
      withdraw(declared);
      if (!declared.accepted) {
        loop.fail(declared.future, why);
      }
    }
  }

  /** Returns the kind with the longest pattern that matches, or null. */
  @Nullable IdKind of(String id) {
    IdKind best = null;
    for (Declared declared : kinds.values()) {
      IdKind kind = declared.kind;
      if (kind.matches(id) && (best == null || kind.pattern.length() > best.pattern.length())) {
        best = kind;
      }
    }
    return best;
  }
}
