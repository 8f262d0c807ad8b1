package imroute.client;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import okio.Buffer;
import okio.ByteString;
import org.junit.jupiter.api.Test;

/** The binary form, against the frames that the nodes' own tests have frozen. */
final class BinaryFormTest {
  private static final Path ROOT = Path.of("../../../..");

  private record Example(Frame frame, ByteString bytes) {}

  private static List<Example> examples() throws IOException {
    String text = Files.readString(ROOT.resolve("testdata/wire/frames.txt"));
    Matcher pair = Pattern.compile("(?m)^json (.*)\\ntcp (.*)$").matcher(text);
    List<Example> examples = new ArrayList<>();
    while (pair.find()) {
      Frame frame = FakeNode.json(pair.group(1));
      // Only the JSON form has a reason, and an online that is false.
      frame.put("reason", "").put("online", frame.getBoolean("online"));
      examples.add(new Example(frame, hex(pair.group(2))));
    }
    assertTrue(examples.size() > 100);
    return examples;
  }

  private static ByteString hex(String digits) {
    return ByteString.decodeHex(digits.replace(" ", ""));
  }

  private static Frame read(String body) throws IOException {
    ByteString bytes = hex(body);
    return requireNonNull(BinaryForm.next(new Buffer().writeInt(bytes.size()).write(bytes)));
  }

  /** Returns all that a frame has, with numbers as strings, to be compared in any order. */
  private static List<Object> content(Frame frame) throws IOException {
    Frame rest = frame.copy();
    String slots = Arrays.toString(rest.takeSlots());
    JsonElement fields = JsonParser.parseString(Frame.parse(rest.toJson()).toJson());
    return List.of(slots, fields);
  }

  @Test
  void writesEachExample() throws IOException {
    for (Example example : examples()) {
      assertEquals(example.bytes().hex(), BinaryForm.encode(example.frame()).hex());
    }
  }

  @Test
  void readsEachExampleWhereverItsMessagesEnd() throws IOException {
    Buffer stream = new Buffer();
    for (Example example : examples()) {
      stream.write(hex("00000002 ff00")); // a type of a later release
      for (byte next : example.bytes().toByteArray()) {
        assertNull(BinaryForm.next(stream));
        stream.writeByte(next);
      }
      assertEquals(content(example.frame()), content(requireNonNull(BinaryForm.next(stream))));
    }
  }

  @Test
  void knowsEachKeyOfTheReference() throws IOException {
    String page = Files.readString(ROOT.resolve("docs/reference/protocol.md"));
    Matcher row =
        Pattern.compile("(?m)^\\| (text|number|1 for true|array of \\w+) \\| \\d.*").matcher(page);
    Map<String, Object> values =
        Map.of("text", "x", "array of texts", List.of("x"), "array of maps", List.of(Map.of()));
    int keys = 0;
    while (row.find()) {
      Matcher key = Pattern.compile("(\\d+) `(\\w+)`").matcher(row.group());
      for (; key.find(); keys++) {
        Object map = Map.of(Long.valueOf(key.group(1)), values.getOrDefault(row.group(1), 1L));
        assertEquals(Set.of(key.group(2)), Layout.FRAME.read(map, new Frame()).names());
      }
    }
    assertTrue(keys > 80);
  }

  @Test
  void ignoresUnknownFieldsOfAnyType() throws IOException {
    Frame pong = read("09 a2 1903e9 85 20 4161 f93c00 f6 a101f5 0f 07");
    assertEquals(content(new Frame("pong").putInt("retry_ms", 7)), content(pong));
  }

  @Test
  void refusesBrokenFrames() {
    for (String body :
        List.of(
            "",
            "09",
            "09 80",
            "09 a1 01 7b ffffffffffffffff",
            "09 a1 0e 81 01",
            "09 bf 04 04 ff",
            "09 a1 1903e9" + "81".repeat(100_000),
            "05 01 00 00 00 00 00 0000000000000001 00",
            "32 0002 00000001")) {
      assertThrows(IOException.class, () -> read(body));
    }
    assertThrows(IOException.class, () -> BinaryForm.next(new Buffer().writeInt(-1)));
  }

  @Test
  void refusesToWriteWhatANodeCannotRead() {
    for (Frame frame :
        List.of(
            new Frame("send").put("to", "ö".repeat(128)),
            new Frame("send").put("data", "x".repeat(8 << 10)),
            new Frame("send").putInt("timeout_ms", 1L << 32),
            new Frame("fetch").putInt("limit", -1))) {
      assertThrows(IllegalArgumentException.class, () -> BinaryForm.encode(frame));
    }
  }

  /** The reader may refuse a frame, but only with the exception that its caller expects. */
  @Test
  void fuzzFrames() throws IOException {
    Random random = new Random(Long.getLong("imroute.seed", 1));
    List<Example> examples = examples();
    for (int i = Integer.getInteger("imroute.rounds", 5000); i > 0; i--) {
      byte[] bytes = examples.get(random.nextInt(examples.size())).bytes().toByteArray();
      for (int edits = random.nextInt(3); edits >= 0; edits--) {
        bytes[random.nextInt(3, bytes.length)] = (byte) random.nextInt();
      }
      Frame frame;
      try {
        frame = BinaryForm.next(new Buffer().write(bytes));
      } catch (IOException expected) {
        continue; // the link ends, and the client logs in again
      }
      if (frame != null) {
        frame.takeSlots();
        assertEquals(frame.getPayload(), Frame.parse(frame.toJson()).getPayload());
      }
    }
  }
}
