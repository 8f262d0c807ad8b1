package imroute.client;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import okhttp3.Dns;

/**
 * Chooses the IP address of a host at which a dial begins.
 *
 * <p>OkHttp 4 tries the next address only after its connect time-out, and never after a handshake
 * that hangs. So a {@link Race} dials the remaining addresses beside a silent one, and those at
 * which dials have failed go last, the latest failure at the very end. Among the others, the other
 * IP version comes first, because IPv6 often fails as a whole.
 */
final class HostAddresses {
  private static final int MAX_FAILED = 64;

  private final Dns resolver;

  /** Guarded by this. */
  private final List<InetAddress> failed = new ArrayList<>();

  /** The addresses of one dial. OkHttp's thread resolves them, and the loop reads them. */
  final class Lookup implements Dns {
    private final List<InetAddress> given;
    private volatile List<InetAddress> order = Collections.emptyList();

    private Lookup(List<InetAddress> given) {
      this.given = given;
    }

    /** A second call is for another host, such as a further proxy. */
    @Override
    public List<InetAddress> lookup(String host) throws UnknownHostException {
      order = given.isEmpty() || isResolved() ? sorted(resolver.lookup(host)) : given;
      return order;
    }

    boolean isResolved() {
      return !order.isEmpty();
    }

    /** Returns the addresses after the one at which the dial has begun. */
    List<InetAddress> remaining() {
      List<InetAddress> all = order;
      return all.subList(Math.min(1, all.size()), all.size());
    }

    /** Returns whether the host has further addresses that have not failed. */
    boolean hasUntried() {
      synchronized (HostAddresses.this) {
        return !failed.containsAll(remaining());
      }
    }

    void ended(boolean succeeded) {
      if (isResolved()) {
        record(order.get(0), succeeded);
      }
    }
  }

  HostAddresses(Dns resolver) {
    this.resolver = resolver;
  }

  /** Returns the lookup of a dial, which asks the resolver unless addresses are given. */
  Lookup newLookup(List<InetAddress> given) {
    return new Lookup(given);
  }

  private synchronized List<InetAddress> sorted(List<InetAddress> found) {
    List<InetAddress> sorted = new ArrayList<>(found);
    sorted.sort(
        Comparator.<InetAddress>comparingInt(failed::indexOf)
            .thenComparing(this::hasFailedVersion));
    return sorted;
  }

  private boolean hasFailedVersion(InetAddress address) {
    return !failed.isEmpty() && failed.get(failed.size() - 1).getClass() == address.getClass();
  }

  private synchronized void record(InetAddress address, boolean succeeded) {
    failed.remove(address);
    if (!succeeded) {
      failed.add(address);
    }
    if (failed.size() > MAX_FAILED) {
      failed.remove(0);
    }
  }
}
