package imroute.client;

import java.io.File;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import okio.Buffer;
import okio.ByteString;
import org.jspecify.annotations.Nullable;

/** Checks that a request to a webhook comes from the cluster. */
public final class WebhookVerifier {
  /** The name of the header that has the signature. */
  public static final String HEADER = "Imroute-Signature";

  private static final long MAX_AGE_SECONDS = 300;

  private final ByteString secret;

  /** Takes the text of the file that the nodes have in {@code --webhook-secret-file}. */
  public WebhookVerifier(String secret) {
    this.secret = ByteString.encodeUtf8(TextFiles.trim(TextFiles.normalize("the secret", secret)));
    if (this.secret.size() == 0) {
      throw new IllegalArgumentException("the secret of the webhooks is empty");
    }
  }

  /**
   * Reads that file, in UTF-8 or in UTF-16 with a byte order mark. Like a node, it does so only
   * once.
   *
   * @throws IllegalArgumentException if the file cannot be read, or has no secret as text
   */
  public static WebhookVerifier ofFile(File file) {
    String text = TextFiles.read(file);
    if (TextFiles.trim(text).isEmpty()) {
      throw new IllegalArgumentException(file + " is empty");
    }
    return new WebhookVerifier(text);
  }

  /** Returns whether the header signs exactly these bytes, and is at most five minutes old. */
  public boolean isValid(@Nullable String header, byte[] body) {
    return header != null && isValid(header, body, System.currentTimeMillis() / 1000);
  }

  boolean isValid(String header, byte[] body, long nowSeconds) {
    String[] parts = header.split(",", -1);
    String time = "";
    for (String part : parts) {
      time = part.trim().startsWith("t=") ? part.trim().substring(2) : time;
    }
    if (!time.matches("[0-9]{1,15}")
        || Math.abs(nowSeconds - Long.parseLong(time)) > MAX_AGE_SECONDS) {
      return false;
    }
    String digest = new Buffer().writeUtf8(time + ".").write(body).hmacSha256(secret).hex();
    byte[] expected = ("v1=" + digest).getBytes(StandardCharsets.UTF_8);
    for (String part : parts) {
      if (MessageDigest.isEqual(expected, part.trim().getBytes(StandardCharsets.UTF_8))) {
        return true;
      }
    }
    return false;
  }
}
