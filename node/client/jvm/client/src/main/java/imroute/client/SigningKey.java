package imroute.client;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import okio.ByteString;

/** A secret from the nodes' file of keys. No error shows key material. */
final class SigningKey {
  private static final List<String> ALGORITHMS = Arrays.asList("HS256", "HS384", "HS512");
  private static final String PEM = "-----BEGIN";

  /** Keys in DER name their algorithm near the start: Ed25519, RSA or ECDSA. */
  private static final String[] DER_ALGORITHMS = {
    "300506032b6570", "06092a864886f70d0101", "06072a8648ce3d0201"
  };

  private final SecretKeySpec secret;
  private final String header;

  private SigningKey(String algorithm, String kid, String base64) {
    if (!ALGORITHMS.contains(algorithm)) {
      throw new IllegalArgumentException(
          algorithm.isEmpty() ? "it has no \"alg\"" : "it is for " + algorithm);
    }
    ByteString bytes = ByteString.decodeBase64(base64);
    if (base64.contains(PEM) || (bytes != null && isEncodedKey(bytes))) {
      throw new IllegalArgumentException(
          "it is a certificate or a key such as Ed25519, in PEM or DER");
    }
    if (bytes == null || bytes.size() < 32) {
      throw new IllegalArgumentException("a secret must be at least 32 bytes in base64");
    }
    secret = new SecretKeySpec(bytes.toByteArray(), "HmacSHA" + algorithm.substring(2));
    header = encode(new Frame().put("alg", algorithm).put("kid", kid));
  }

  private static boolean isEncodedKey(ByteString bytes) {
    for (String algorithm : DER_ALGORITHMS) {
      if (bytes.indexOf(ByteString.decodeHex(algorithm)) >= 0) {
        return true;
      }
    }
    return bytes.utf8().trim().startsWith(PEM);
  }

  /** Returns the secrets of a file in their order, or throws with the reasons why it has none. */
  static List<SigningKey> parse(String text) {
    List<SigningKey> keys = new ArrayList<>();
    StringBuilder reasons = new StringBuilder();
    List<Frame> entries = entries(TextFiles.trim(text));
    for (int i = 0; i < entries.size(); i++) {
      try {
        keys.add(of(entries.get(i)));
      } catch (IllegalArgumentException e) {
        reasons.append("; key ").append(i + 1).append(": ").append(e.getMessage());
      }
    }
    if (keys.isEmpty()) {
      throw new IllegalArgumentException(
          "the keys have no secret for HS256, HS384 or HS512" + reasons);
    }
    return keys;
  }

  private static List<Frame> entries(String text) {
    if (!text.startsWith("[") && !text.startsWith("{")) {
      return Collections.singletonList(new Frame().put("alg", "HS256").put("key", text));
    }
    try {
      Frame set = Frame.parse(text.startsWith("[") ? "{\"keys\":" + text + "}" : text);
      return set.has("keys") ? set.getFrames("keys") : Collections.singletonList(set);
    } catch (IOException e) {
      throw new IllegalArgumentException("the keys are not valid JSON", e);
    }
  }

  private static SigningKey of(Frame entry) {
    String kid = entry.getString("kid");
    String algorithm = entry.getString("alg");
    if (!entry.has("kty")) {
      return new SigningKey(algorithm, kid, entry.getString("key"));
    }
    if (!entry.getString("kty").equals("oct")) {
      throw new IllegalArgumentException(
          "it is for " + entry.getString(entry.has("crv") ? "crv" : "kty"));
    }
    List<String> uses = entry.getStrings("key_ops");
    boolean signs = uses.isEmpty() || uses.contains("sign") || uses.contains("verify");
    if (!signs || entry.getString("use").equals("enc")) {
      throw new IllegalArgumentException("it is not for signatures");
    }
    return new SigningKey(algorithm.isEmpty() ? "HS256" : algorithm, kid, entry.getString("k"));
  }

  boolean isSame(SigningKey other) {
    return header.equals(other.header) && secret.equals(other.secret);
  }

  /** Returns a JSON Web Token. */
  String sign(Frame claims) {
    String signed = header + "." + encode(claims);
    try {
      Mac mac = Mac.getInstance(secret.getAlgorithm());
      mac.init(secret);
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
