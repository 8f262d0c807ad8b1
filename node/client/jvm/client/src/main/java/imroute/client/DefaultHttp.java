package imroute.client;

import java.net.ProxySelector;
import okhttp3.OkHttpClient;
import org.jspecify.annotations.Nullable;

/** The settings of OkHttp for clients and holders that were given none. */
final class DefaultHttp {
  /** Each new one would set up TLS and index all trusted authorities again. It has no threads. */
  private static @Nullable OkHttpClient first;

  private DefaultHttp() {}

  /** Returns the shared TLS settings with the present default proxy. */
  static synchronized OkHttpClient get() {
    if (first == null) {
      first = new OkHttpClient();
    }
    ProxySelector proxies = ProxySelector.getDefault();
    return proxies == null ? first : first.newBuilder().proxySelector(proxies).build();
  }
}
