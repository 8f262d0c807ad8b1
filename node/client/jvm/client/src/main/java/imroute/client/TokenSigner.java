package imroute.client;

import java.io.File;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;

/**
 * Signs login tokens with a secret that the nodes have in {@code --client-keys}. It belongs on a
 * server, never in an app. A signer never changes: each setter returns a new one.
 */
public final class TokenSigner implements IdTokens {
  private static final long LIFETIME_MILLIS = 3_600_000;

  /** Kubernetes can take over a minute to update a mounted secret in all pods. */
  private static final long NEW_KEY_MILLIS = 120_000;

  private static final List<String> PERMISSIONS = Arrays.asList("send", "join", "watch", "declare");

  private final Supplier<SigningKey> key;
  private final Frame claims;
  private final long lifetimeMillis;

  private TokenSigner(Supplier<SigningKey> key, Frame claims, long lifetimeMillis) {
    this.key = key;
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
    SigningKey first = SigningKey.parse(TextFiles.normalize("the text of the keys", keys)).get(0);
    return new TokenSigner(() -> first, new Frame(), LIFETIME_MILLIS);
  }

  /**
   * Reads such a file, in UTF-8 or in UTF-16 with a byte order mark, and follows its changes. A new
   * first secret takes over after two minutes, so that all nodes have it, or as soon as the former
   * one is removed. While the file cannot be used, its last keys stay in use, and the log has a
   * warning.
   *
   * @throws IllegalArgumentException if the file cannot be read, or has no secret
   */
  public static TokenSigner ofFile(File file) {
    return new TokenSigner(new KeyFile(file, NEW_KEY_MILLIS), new Frame(), LIFETIME_MILLIS);
  }

  /** Sets how long tokens are valid. The default is an hour. */
  public TokenSigner lifetimeMillis(long millis) {
    return new TokenSigner(key, claims, Settings.positive("lifetimeMillis", millis));
  }

  /** Adds a claim with a text, such as {@code tenant}, {@code iss} or {@code aud}. */
  public TokenSigner claim(String name, String value) {
    return new TokenSigner(key, claims.copy().put(name, value), lifetimeMillis);
  }

  /**
   * Sets the patterns of {@code send}, {@code join}, {@code watch} or {@code declare}, such as
   * {@code group:room-*}. An empty list allows nothing.
   */
  public TokenSigner allow(String permission, List<String> patterns) {
    if (!PERMISSIONS.contains(permission)) {
      throw new IllegalArgumentException(permission + " is none of " + PERMISSIONS);
    }
    return new TokenSigner(key, claims.copy().putList(permission, patterns), lifetimeMillis);
  }

  /** Returns a token for a user and all its devices, or for one {@code USER/DEVICE}. */
  @Override
  public String token(String id) {
    return sign(id, claims.copy());
  }

  /** Returns a token that also has the permission {@code slots}. Never give it to a user. */
  @Override
  public String connectionToken(String id) {
    return sign(id, claims.copy().put("slots", true));
  }

  private String sign(String id, Frame all) {
    long expiry = (System.currentTimeMillis() + lifetimeMillis + 999) / 1000;
    return key.get().sign(all.put("sub", id).putInt("exp", expiry));
  }
}
