package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import okio.ByteString;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Files of keys and secrets, as people save and change them. */
final class KeysTest {
  private static final String SECRET = ByteString.encodeUtf8("s".repeat(32)).base64();

  private static String keys(String... kids) {
    return Arrays.stream(kids)
        .map(kid -> new Frame().put("kid", kid).put("alg", "HS256").put("key", SECRET).toJson())
        .toList()
        .toString();
  }

  private static Frame part(String token, int index) {
    return FakeNode.json(
        ByteString.of(Base64.getUrlDecoder().decode(token.split("\\.", -1)[index])).utf8());
  }

  private static String kidOf(TokenSigner signer) {
    return part(signer.token("ann"), 0).getString("kid");
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void anyEncodingIsRead(String encoding, @TempDir Path folder) throws IOException {
    Path file = folder.resolve("file");
    String secret = "sixteen characters, \u00e4";
    String header =
        "t=5,v1=" + ByteString.encodeUtf8("5.").hmacSha256(ByteString.encodeUtf8(secret)).hex();
    for (String mark : encoding.equals("UTF-8") ? List.of("", "\ufeff") : List.of("\ufeff")) {
      Files.writeString(file, mark + keys("main") + "\r\n", Charset.forName(encoding));
      assertEquals("main", kidOf(TokenSigner.ofFile(file.toFile())));
      assertEquals("main", kidOf(TokenSigner.of(mark + keys("main") + "\r\n")));
      Files.writeString(file, mark + secret + "\u00a0\r\n", Charset.forName(encoding));
      assertTrue(WebhookVerifier.ofFile(file.toFile()).isValid(header, new byte[0], 5));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "6772f6df65, is not valid UTF-8",
    "fffe610000d8, is not valid UTF-16",
    "feff006100, is not valid UTF-16",
    "61006200, 'has NUL characters, as UTF-16'",
    "00610062, 'has NUL characters, as UTF-16'"
  })
  void invalidTextIsRefused(String hex, String why, @TempDir Path folder) throws IOException {
    File file =
        Files.write(folder.resolve("file"), ByteString.decodeHex(hex).toByteArray()).toFile();
    for (Executable reader :
        List.<Executable>of(() -> TokenSigner.ofFile(file), () -> WebhookVerifier.ofFile(file))) {
      String text = assertThrows(IllegalArgumentException.class, reader).toString();
      assertTrue(text.contains(file + " " + why), text);
    }
  }

  @Test
  void aStoredValueGetsNoReplacementCharacters(@TempDir Path folder) throws IOException {
    Files.writeString(folder.resolve("a.imroute"), "größe", StandardCharsets.ISO_8859_1);
    Files.writeString(folder.resolve("b.imroute"), "größe");
    assertEquals(Map.of("a", "", "b", "größe"), Storage.inFolder(folder.toFile()).load());
  }

  @Test
  void aSignerFollowsARotation(@TempDir Path folder) throws IOException {
    Path file = Files.writeString(folder.resolve("keys"), keys("old"));
    TokenSigner signer = TokenSigner.ofFile(file.toFile()).claim("iss", "app");
    KeyFile withoutDelay = new KeyFile(file.toFile(), 0);
    Files.writeString(file, keys("new", "old"));
    assertEquals("old", kidOf(signer));
    assertEquals("new", part(withoutDelay.get().sign(new Frame()), 0).getString("kid"));
    Files.writeString(file, "[{");
    assertEquals("old", kidOf(signer));
    Files.writeString(file, keys("new"));
    assertEquals("new", kidOf(signer));
  }

  private static void assertRefused(String keys, String reason) {
    String text =
        assertThrows(IllegalArgumentException.class, () -> TokenSigner.of(keys)).toString();
    assertTrue(text.contains(reason) && !text.contains(SECRET), text);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Ed25519", "EC"})
  void aKeyPairIsNoSecret(String algorithm) throws Exception {
    KeyPair pair = KeyPairGenerator.getInstance(algorithm).generateKeyPair();
    for (byte[] der : List.of(pair.getPublic().getEncoded(), pair.getPrivate().getEncoded())) {
      String base64 = ByteString.of(der).base64();
      assertRefused(base64, "PEM or DER");
      assertRefused(
          "-----BEGIN PRIVATE KEY-----\n" + base64 + "\n-----END PRIVATE KEY-----", "PEM or DER");
    }
  }

  @Test
  void keysThatCannotSignAreSkippedOrNamed() {
    assertRefused(keys("main").replace("HS256", "EdDSA"), "it is for EdDSA");
    assertRefused(
        new Frame().put("kty", "OKP").put("crv", "Ed25519").toJson(), "it is for Ed25519");
    Frame key = new Frame().put("kty", "oct").put("k", SECRET);
    List<Frame> set =
        List.of(key.copy().put("use", "enc"), key.copy().put("k", "AAAA"), key.put("kid", "good"));
    assertEquals("good", kidOf(TokenSigner.of(new Frame().put("keys", set).toJson())));
  }

  @Test
  void damagedKeysWorkOrGetAnError() {
    Random random = new Random(1);
    for (int i = 0; i < 2000; i++) {
      char[] text = keys("new", "old").toCharArray();
      for (int n = random.nextInt(4); n >= 0; n--) {
        text[random.nextInt(text.length)] = (char) random.nextInt(128);
      }
      try {
        assertEquals(
            "ann", part(TokenSigner.of(new String(text)).token("ann"), 1).getString("sub"));
      } catch (IllegalArgumentException e) {
        assertTrue(e.toString().contains("the keys "), e.toString());
      }
    }
  }

  @Test
  void onlyTheConnectionMayAskForSlots() throws Exception {
    try (FakeNode node = new FakeNode();
        Holder holder = Holder.builder().url(node.url()).tokens(TokenSigner.of(SECRET)).start()) {
      holder.hold("holder", message -> {});
      FakeNode.Peer peer = node.accept();
      assertTrue(part(peer.read("login").getString("token"), 1).getBoolean("slots"));
      assertFalse(part(peer.readSlot().getString("token"), 1).has("slots"));
    }
  }
}
