package imroute.client;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.logging.Level;
import java.util.logging.Logger;
import okhttp3.HttpUrl;
import okhttp3.OkHttpClient;
import org.jspecify.annotations.Nullable;

/**
 * What every connection to a cluster needs. A wrong value throws an IllegalArgumentException.
 *
 * @param <B> the builder
 */
public abstract class Settings<B extends Settings<B>> {
  final List<HttpUrl> urls = new ArrayList<>();
  @Nullable TokenSource tokenSource;
  @Nullable OkHttpClient http;
  @Nullable Executor executor;
  String tenant = "";
  long timeoutMillis = 10_000;
  long byeMillis = 1000;
  Ack ack = Ack.OWNER;
  boolean resume = true;
  Consumer<Throwable> onError = e -> Logger.getLogger("imroute").log(Level.WARNING, "imroute", e);

  Settings() {
    Libraries.check();
  }

  abstract B self();

  /**
   * Adds addresses of nodes or of a balancer, such as {@code wss://chat.example.com}. The path is
   * {@code /v1/ws} unless the address has one.
   */
  public B url(String... urls) {
    return urls(Arrays.asList(urls));
  }

  /** Adds addresses, as {@link #url} does. */
  public B urls(List<String> urls) {
    for (String url : urls) {
      HttpUrl parsed = Addresses.parse(url);
      if (parsed == null) {
        throw new IllegalArgumentException("url " + url + ": want ws://HOST:PORT or wss://HOST");
      }
      this.urls.add(parsed);
    }
    return self();
  }

  /** Sets where login tokens come from. Nodes in development mode need none. */
  public B token(TokenSource source) {
    tokenSource = Objects.requireNonNull(source);
    return self();
  }

  /** Names the tenant, for nodes in development mode. Otherwise the token does. */
  public B tenant(String name) {
    tenant = Objects.requireNonNull(name);
    return self();
  }

  /**
   * Takes the TLS settings, proxy, DNS and interceptors of this client. Its threads and time-outs
   * are not used, and it stays open.
   */
  public B okHttp(OkHttpClient client) {
    http = Objects.requireNonNull(client);
    return self();
  }

  /** Sets where listeners and services run. By default, they run on threads of this library. */
  public B executor(Executor callbacks) {
    executor = Objects.requireNonNull(callbacks);
    return self();
  }

  /**
   * Sets the time-out of calls, which includes the wait for a connection. The default is 10 s. A
   * node gives a live message or a request at most 60 s of it.
   */
  public B timeoutMillis(long millis) {
    timeoutMillis = positive("timeoutMillis", millis);
    return self();
  }

  /** Sets the ack of live messages that name none. The default is {@link Ack#OWNER}. */
  public B ack(Ack ack) {
    this.ack = Objects.requireNonNull(ack);
    return self();
  }

  /**
   * Sets whether an id gets the messages to groups, to all and to prefixes that it has missed while
   * its connection was lost for up to 30 s. {@link Listener#onResume} reports whether that was
   * possible. The default is true. With false, those messages are lost without a report, and a join
   * or leave that has failed is not repeated.
   */
  public B resume(boolean on) {
    resume = on;
    return self();
  }

  /**
   * Receives the errors that belong to no call, such as exceptions of listeners, of the token
   * source and of the storage. By default, they go to the logger {@code imroute}.
   */
  public B onError(Consumer<Throwable> handler) {
    onError = Objects.requireNonNull(handler);
    return self();
  }

  /** Also caps the time, so that adding it to a clock cannot overflow. */
  static long positive(String name, long millis) {
    if (millis <= 0) {
      throw new IllegalArgumentException(name + " must be above 0, and is " + millis);
    }
    return Math.min(millis, Long.MAX_VALUE / 4);
  }
}
