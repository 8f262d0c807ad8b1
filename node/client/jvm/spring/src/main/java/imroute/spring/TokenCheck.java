package imroute.spring;

import imroute.client.Code;
import imroute.client.Held;
import imroute.client.Holder;
import imroute.client.ImrouteException;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the nodes still accept the app's key, which an open connection does not show.
 * One user's odd name must not turn health down, so only a login of the app's own user counts.
 */
final class TokenCheck {
  private final Holder holder;
  private final String name;
  private final AtomicBoolean running = new AtomicBoolean();
  private volatile @Nullable ImrouteException refusal;

  TokenCheck(Holder holder, String name) {
    this.holder = holder;
    this.name = name;
  }

  void idEnded(ImrouteException why) {
    if (why.getCode() == Code.BAD_TOKEN) {
      probe();
    }
  }

  /** Returns the last refusal, and tries again: an instance that is down gets no new sockets. */
  @Nullable ImrouteException refusal() {
    if (refusal != null) {
      probe();
    }
    return refusal;
  }

  private void probe() {
    if (running.getAndSet(true)) {
      return;
    }
    Held probe = holder.hold(name + "/" + UUID.randomUUID(), ImrouteSockets.OWN_ID, message -> {});
    probe.connected().thenRun(probe::release);
    probe.ended().thenAccept(this::probed);
  }

  private void probed(ImrouteException why) {
    boolean isRefused = why.getCode() == Code.BAD_TOKEN;
    if (isRefused && refusal == null) {
      ImrouteSockets.LOG.error("the nodes refuse this app's tokens; check imroute.key-file", why);
    }
    refusal = isRefused ? why : null;
    running.set(false);
  }
}
