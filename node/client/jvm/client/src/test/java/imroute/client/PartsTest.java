package imroute.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import okhttp3.HttpUrl;
import org.junit.jupiter.api.Test;

/** The parts that need no connection. */
final class PartsTest {
  private static final Path REFERENCE = Path.of("../../../../docs/reference");
  private static final String SECRET = Base64.getEncoder().encodeToString(new byte[32]);

  private static List<String> exampleFrames() throws IOException {
    List<String> frames =
        Files.readAllLines(REFERENCE.resolve("protocol.md")).stream()
            .filter(line -> line.startsWith("{\"type\""))
            .toList();
    assertTrue(frames.size() > 50);
    return frames;
  }

  @Test
  void readsAndWritesEachExampleOfTheProtocol() throws IOException {
    for (String json : exampleFrames()) {
      String written = Frame.parse(json).toJson();
      assertEquals(json.replace("\"", ""), written.replace("\"", ""));
    }
  }

  /** The reader may refuse a frame, but only with the exceptions that its callers expect. */
  @Test
  void fuzzFrames() throws IOException {
    Random random = new Random(Long.getLong("imroute.seed", 1));
    List<String> examples = exampleFrames();
    String alphabet = "{}[]\",:\\-0e.nu\ud83d";
    for (int i = Integer.getInteger("imroute.rounds", 5000); i > 0; i--) {
      StringBuilder json = new StringBuilder(examples.get(random.nextInt(examples.size())));
      for (int edits = random.nextInt(3); edits >= 0; edits--) {
        int at = random.nextInt(json.length());
        String other = String.valueOf(alphabet.charAt(random.nextInt(alphabet.length())));
        json.replace(at, at + random.nextInt(2), other.repeat(1 + random.nextInt(2)));
      }
      try {
        Frame frame = Frame.parse(json.toString());
        assertEquals(frame.toJson(), Frame.parse(frame.toJson()).toJson());
        Payload.of(frame).wholeCharacters();
        frame.getLong("id");
      } catch (IOException | IllegalArgumentException expected) {
        // The link ends, and the client logs in again.
      }
    }
    assertThrows(IOException.class, () -> Frame.parse("{\"a\":" + "[".repeat(100_000)));
  }

  @Test
  void hasTheCodesOfTheManual() throws IOException {
    String page = Files.readString(REFERENCE.resolve("protocol.md"));
    Matcher row = Pattern.compile("(?m)^\\| `(final|retry-\\w+)` \\|.*").matcher(page);
    int known = 0;
    while (row.find()) {
      Matcher code = Pattern.compile("(\\d+) `(\\w+)`").matcher(row.group());
      for (; code.find(); known++) {
        Code ours = Code.of(Integer.parseInt(code.group(1)));
        assertEquals(code.group(2), ours.getReason());
        assertTrue(ours.getRetryClass().name().replace('_', '-').equalsIgnoreCase(row.group(1)));
      }
    }
    assertEquals(Code.values().length - 1, known);
    assertEquals(RetryClass.RETRY_ELSEWHERE, Code.of(9999).getRetryClass());
  }

  @Test
  void unsignedNumbersStayExact() {
    Random random = new Random(1);
    for (int i = 0; i < 1000; i++) {
      long value = i < 10 ? -i : random.nextLong() >>> random.nextInt(3);
      assertEquals(Long.toUnsignedString(value), Unsigned.format(value));
      assertEquals(value, Unsigned.parse(Long.toUnsignedString(value)));
    }
    for (String wrong : List.of("", "-1", "1e3", "18446744073709551616", "184467440737095516150")) {
      assertThrows(NumberFormatException.class, () -> Unsigned.parse(wrong));
    }
  }

  @Test
  void hashesAreThoseOfTheProtocol() {
    assertEquals(3333851014564556559L, Hashes.forService(81985529216486895L, "clock"));
    assertEquals(8262151088296910289L, Hashes.ofKey("order-17"));
    assertEquals("17990959458044552859", Unsigned.format(Hashes.ofSender(901, "", "alice/phone")));
  }

  @Test
  void anOpenTextHasOnlyWholeCharacters() {
    byte[] bytes = "aö€😀".getBytes(UTF_8);
    List<String> want =
        List.of("", "a", "a", "aö", "aö", "aö", "aö€", "aö€", "aö€", "aö€", "aö€😀");
    for (int size = 0; size <= bytes.length; size++) {
      assertEquals(want.get(size), Payload.of(Arrays.copyOf(bytes, size)).wholeCharacters());
    }
  }

  @Test
  void applicationsCanMakeValuesForTheirTests() {
    assertEquals(2, Result.delivered(3, 2).getMissed());
    assertEquals(Code.STORED, Result.stored(4, 9).getCode());
    assertTrue(ImrouteException.of(Code.TIMEOUT, "").isOutcomeUnknown());
    assertEquals("lobby", Message.of("ann", "lobby", "hi").getGroup());
    Message message = Message.of("ann/phone", "hi");
    message.reply("hello");
    assertEquals(Recipient.user("ann"), message.getConversation());
    assertFalse(message.isMine());
  }

  @Test
  void repeatsRememberTheLastIdsOfActiveSenders() {
    Repeats.Reader repeats = new Repeats().newReader();
    for (long id = 2; id <= 2 * 1025; id += 2) {
      repeats.add(7, id);
    }
    assertFalse(repeats.contains(7, 2));
    assertTrue(repeats.contains(7, 4));
    assertFalse(repeats.contains(7, 5));
    assertFalse(repeats.contains(8, 4));
    repeats.record().age(1);
    assertTrue(repeats.contains(7, 4));
    repeats.record().age(2);
    assertFalse(repeats.contains(7, 4));
  }

  @Test
  void aTokenNeverFollowsAnAddressWithoutTls() {
    HttpUrl given = requireNonNull(Addresses.parse("wss://chat.example.com/app/ws"));
    Frame welcome = new Frame().put("addrs", List.of("n2:7902", "ws://n3", "wss://n4", "[bad"));
    assertEquals(
        "[https://n2:7902/app/ws, https://n4/v1/ws]",
        new Addresses(List.of(given)).learn(given, welcome).toString());
  }

  private static String part(String token, int index) {
    return new String(Base64.getUrlDecoder().decode(token.split("\\.")[index]), UTF_8);
  }

  @Test
  void signsWithTheFirstSecretOfAFileOfKeys() {
    String list = "[{'alg':'EdDSA','key':'x'},{'kid':'main','alg':'HS512','key':'" + SECRET + "'}]";
    String token = TokenSigner.of(list.replace('\'', '"')).allow("join", List.of()).token("ann");
    assertEquals("{\"alg\":\"HS512\",\"kid\":\"main\"}", part(token, 0));
    assertTrue(part(token, 1).matches("\\{\"join\":\\[],\"sub\":\"ann\",\"exp\":\\d+}"));
    String jwks = "{\"keys\":[{\"kty\":\"oct\",\"k\":\"" + SECRET + "\"}]}";
    assertEquals("{\"alg\":\"HS256\"}", part(TokenSigner.of(jwks).token("ann"), 0));
    for (String wrong : List.of("", "c2hvcnQ=", "[]", "[{", "-----BEGIN PUBLIC KEY-----!")) {
      assertThrows(IllegalArgumentException.class, () -> TokenSigner.of(wrong));
    }
  }

  @Test
  void checksTheSignatureOfAWebhook() {
    WebhookVerifier verifier = new WebhookVerifier("secret\n");
    byte[] body = "{}".getBytes(UTF_8);
    // printf '1700000000.{}' | openssl dgst -sha256 -hmac secret
    String header =
        "t=1700000000,v1=b8569b78799ff9e3cbff0fc2d63a33a2b57f3282abd07c37ae5e8e7d79a5f163";
    assertTrue(verifier.isValid(header, body, 1700000010));
    assertFalse(verifier.isValid(header, body, 1700000301));
    assertFalse(verifier.isValid(header, "{ }".getBytes(UTF_8), 1700000010));
    assertFalse(verifier.isValid(header.replace("t=1700000000", "t=1700000001"), body, 1700000010));
    for (String wrong : List.of("", "t=1700000000", "t=,v1=", "t=99999999999999999999,v1=0")) {
      assertFalse(verifier.isValid(wrong, body, 1700000010));
    }
    assertFalse(verifier.isValid(null, body));
  }
}
