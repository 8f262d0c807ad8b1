package imroute.client;

import static org.junit.jupiter.api.Assertions.assertSame;

import java.net.ProxySelector;
import okhttp3.OkHttpClient;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("changes the default proxy")
final class DefaultHttpTest {
  @Test
  void clientsShareTheirTlsSettingsAndFollowTheDefaultProxy() {
    OkHttpClient first = DefaultHttp.get();
    ProxySelector former = ProxySelector.getDefault();
    ProxySelector direct = ProxySelector.of(null);
    ProxySelector.setDefault(direct);
    try {
      OkHttpClient second = DefaultHttp.get();
      assertSame(first.sslSocketFactory(), second.sslSocketFactory());
      assertSame(first.certificateChainCleaner(), second.certificateChainCleaner());
      assertSame(direct, second.proxySelector());
    } finally {
      ProxySelector.setDefault(former);
    }
  }
}
