package imroute.spring;

import java.util.List;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;
import okhttp3.ConnectionSpec;
import okhttp3.OkHttpClient;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.ssl.SslOptions;

/** Applies an SSL bundle. No other class names those types, because Spring Boot 3.0 lacks them. */
final class ImrouteTls {
  private ImrouteTls() {}

  static OkHttpClient client(BeanFactory beans, String name, List<String> urls) {
    for (String url : urls) {
      if (!url.strip().matches("(?i)(wss|https)://.*")) {
        throw new IllegalStateException("imroute.ssl.bundle needs wss:// in imroute.urls: " + url);
      }
    }
    SslBundle bundle = beans.getBean(SslBundles.class).getBundle(name);
    for (TrustManager manager : bundle.getManagers().getTrustManagers()) {
      if (manager instanceof X509TrustManager trust) {
        return new OkHttpClient.Builder()
            .sslSocketFactory(bundle.createSslContext().getSocketFactory(), trust)
            .connectionSpecs(List.of(spec(bundle.getOptions())))
            .build();
      }
    }
    throw new IllegalStateException("the SSL bundle " + name + " trusts no certificates");
  }

  private static ConnectionSpec spec(SslOptions options) {
    ConnectionSpec.Builder spec = new ConnectionSpec.Builder(ConnectionSpec.MODERN_TLS);
    if (options.getCiphers() != null) {
      spec.cipherSuites(options.getCiphers());
    }
    if (options.getEnabledProtocols() != null) {
      spec.tlsVersions(options.getEnabledProtocols());
    }
    return spec.build();
  }
}
