package imroute.client;

import okhttp3.OkHttpClient;
import okio.Buffer;

/** Checks the libraries whose version an application's build may have replaced. */
final class Libraries {
  private Libraries() {}

  /** Calls the newest methods that the SDK needs, which would else fail later on another thread. */
  static void check() {
    try {
      new OkHttpClient.Builder().minWebSocketMessageToCompress(0);
      new Buffer().writeUtf8("imroute").sha256();
    } catch (LinkageError e) {
      throw new IllegalStateException(
          "imroute needs OkHttp 4.12 or 5, with the Okio and Kotlin libraries that it depends on."
              + " The class path has another version or none. With Spring Boot 2, set the property"
              + " okhttp3.version to 4.12.0. For OkHttp 5 with Maven, depend on okhttp-jvm",
          e);
    }
  }
}
