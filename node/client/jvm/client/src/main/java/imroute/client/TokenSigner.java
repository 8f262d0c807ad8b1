package imroute.client;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.List;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import okio.ByteString;

/**
 * Signs login tokens with a secret that the nodes have in {@code --client-keys}. It belongs on a
 * server, never in an app. A signer never changes: each setter returns a new one.
 */
public final class TokenSigner implements IdTokens {
  private static final List<String> ALGORITHMS = Arrays.asList("HS256", "HS384", "HS512");
  private static final List<String> PERMISSIONS = Arrays.asList("send", "join", "watch", "declare");

  private final SecretKeySpec key;
  private final Frame header;
  private final Frame claims;
  private final long lifetimeMillis;

  private TokenSigner(SecretKeySpec key, Frame header, Frame claims, long lifetimeMillis) {
    this.key = key;
    this.header = header;
    this.claims = claims;
    this.lifetimeMillis = lifetimeMillis;
  }

  /**
   * Takes the text of the nodes' file of keys, as a list or a JWKS, and uses its first secret. A
   * bare secret in base64 works too, with HS256.
   *
   * @throws IllegalArgumentException if there is no secret of at least 32 bytes
   */
  public static TokenSigner of(String keys) {
    String text = keys.trim();
    if (!text.startsWith("[") && !text.startsWith("{")) {
      return of("HS256", "", text);
    }
    Frame set;
    try {
      set = Frame.parse(text.startsWith("[") ? "{\"keys\":" + text + "}" : text);
    } catch (IOException e) {
      throw new IllegalArgumentException("the keys are not valid JSON", e);
    }
    for (Frame entry : set.has("keys") ? set.getFrames("keys") : Arrays.asList(set)) {
      boolean isJwk = entry.getString("kty").equals("oct");
      String algorithm = isJwk && !entry.has("alg") ? "HS256" : entry.getString("alg");
      if (ALGORITHMS.contains(algorithm)) {
        return of(algorithm, entry.getString("kid"), entry.getString(isJwk ? "k" : "key"));
      }
    }
    throw new IllegalArgumentException("the keys have no secret for HS256, HS384 or HS512");
  }

  private static TokenSigner of(String algorithm, String kid, String base64) {
    ByteString secret = ByteString.decodeBase64(base64);
    if (secret == null || secret.size() < 32) {
      throw new IllegalArgumentException("a secret must be at least 32 bytes in base64");
    }
    SecretKeySpec key = new SecretKeySpec(secret.toByteArray(), "HmacSHA" + algorithm.substring(2));
    Frame header = new Frame().put("alg", algorithm).put("kid", kid);
    return new TokenSigner(key, header, new Frame(), 3_600_000);
  }

  /** Sets how long tokens are valid. The default is an hour. */
  public TokenSigner lifetimeMillis(long millis) {
    return new TokenSigner(key, header, claims, Settings.positive("lifetimeMillis", millis));
  }

  /** Adds a claim with a text, such as {@code tenant}, {@code iss} or {@code aud}. */
  public TokenSigner claim(String name, String value) {
    return new TokenSigner(key, header, claims.copy().put(name, value), lifetimeMillis);
  }

  /**
   * Sets the patterns of {@code send}, {@code join}, {@code watch} or {@code declare}, such as
   * {@code group:room-*}. An empty list allows nothing.
   */
  public TokenSigner allow(String permission, List<String> patterns) {
    if (!PERMISSIONS.contains(permission)) {
      throw new IllegalArgumentException(permission + " is none of " + PERMISSIONS);
    }
    return new TokenSigner(
        key, header, claims.copy().putList(permission, patterns), lifetimeMillis);
  }

  /** Returns a token for a user and all its devices, or for one {@code USER/DEVICE}. */
  @Override
  public String token(String id) {
    long expiry = (System.currentTimeMillis() + lifetimeMillis + 999) / 1000;
    String signed =
        encode(header) + "." + encode(claims.copy().put("sub", id).putInt("exp", expiry));
    try {
      Mac mac = Mac.getInstance(key.getAlgorithm());
      mac.init(key);
      byte[] signature = mac.doFinal(signed.getBytes(StandardCharsets.US_ASCII));
      return signed + "." + encode(ByteString.of(signature));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e); // every platform has these algorithms
    }
  }

  private static String encode(Frame part) {
    return encode(ByteString.encodeUtf8(part.toJson()));
  }

  private static String encode(ByteString bytes) {
    return bytes.base64Url().replace("=", "");
  }
}
