package imroute.client;

import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.net.UnknownServiceException;
import java.security.cert.CertificateException;
import javax.net.ssl.SSLPeerUnverifiedException;
import okhttp3.HttpUrl;
import okhttp3.Response;
import org.jspecify.annotations.Nullable;

/** Explains why a WebSocket could not be opened. */
final class DialErrors {
  private static final int MAX_CAUSES = 16;

  private DialErrors() {}

  /** Leaves out the query and the password, which must not reach a log. */
  static String show(HttpUrl url) {
    String host = url.host().contains(":") ? "[" + url.host() + "]" : url.host();
    return (url.isHttps() ? "wss://" : "ws://") + host + ":" + url.port();
  }

  static ImrouteException of(HttpUrl url, Throwable error, @Nullable Response response) {
    String cause = response == null ? explain(url, error) : explain(url, response.code());
    return new ImrouteException(
        Code.CONNECTION_LOST, show(url) + ": " + cause + " (" + error + ")", error);
  }

  static ImrouteException ofSubprotocol(HttpUrl url) {
    return new ImrouteException(
        Code.CONNECTION_LOST,
        show(url)
            + ": the server did not confirm the subprotocol "
            + BinaryForm.SUBPROTOCOL
            + "; a proxy must forward the header Sec-WebSocket-Protocol, and the nodes need 0.10.0 or later");
  }

  private static String explain(HttpUrl url, int status) {
    String answer = "the server answered with HTTP " + status;
    if (status >= 500 || status == 429) {
      return answer + ", so the node is busy, or a proxy reaches none";
    }
    if (status == 426) {
      return answer + "; a proxy must use HTTP/1.1 and forward the headers Upgrade and Connection";
    }
    return answer + "; check the port and the path" + (status == 400 ? schemeHint(url) : "");
  }

  private static String explain(HttpUrl url, Throwable error) {
    if (error instanceof SSLPeerUnverifiedException) {
      return "the certificate is for another host name, or is not the pinned one";
    }
    if (isAboutCertificate(error)) {
      return "the certificate is not trusted, or has expired";
    }
    if (error instanceof UnknownHostException) {
      return "the host name has no address";
    }
    if (error instanceof ConnectException || error instanceof NoRouteToHostException) {
      return "nothing accepts connections at this address";
    }
    if (error instanceof UnknownServiceException) {
      return "the app's network settings do not allow this scheme";
    }
    return "the handshake failed; check the port" + schemeHint(url);
  }

  private static String schemeHint(HttpUrl url) {
    return url.isHttps()
        ? ", and use the scheme ws:// if it has no TLS"
        : ", and use the scheme wss:// if it has TLS";
  }

  private static boolean isAboutCertificate(Throwable error) {
    Throwable cause = error;
    for (int i = 0; cause != null && i < MAX_CAUSES; i++) {
      if (cause instanceof CertificateException) {
        return true;
      }
      cause = cause.getCause();
    }
    return false;
  }
}
