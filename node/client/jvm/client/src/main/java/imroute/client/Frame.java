package imroute.client;

import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import okio.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * The fields of a frame, under their names in the protocol. Zero and empty values are absent, so
 * getters return those for a missing field, and setters remove the field.
 *
 * <p>A connection carries frames in the {@link BinaryForm}. The storage, keys and tokens have them
 * as JSON, where a {@code long} is unsigned and a string, and an {@code int} is a number.
 */
final class Frame {
  /** No field of the protocol is nested deeper. */
  private static final int MAX_DEPTH = 4;

  private final Map<String, Object> fields = new LinkedHashMap<>();

  Frame() {}

  Frame(String type) {
    put("type", type);
  }

  String type() {
    return getString("type");
  }

  Frame copy() {
    return new Frame().putAll(this);
  }

  Frame putAll(Frame other) {
    fields.putAll(other.fields);
    return this;
  }

  Set<String> names() {
    return Collections.unmodifiableSet(fields.keySet());
  }

  boolean has(String name) {
    return fields.containsKey(name);
  }

  Frame put(String name, String value) {
    return set(name, value.isEmpty() ? null : value);
  }

  Frame put(String name, boolean value) {
    return set(name, value ? Boolean.TRUE : null);
  }

  /** Sets an array of strings or of frames. */
  Frame put(String name, Collection<?> values) {
    return set(name, values.isEmpty() ? null : new ArrayList<Object>(values));
  }

  /** Sets an array, even an empty one. */
  Frame putList(String name, List<String> values) {
    return set(name, new ArrayList<>(values));
  }

  Frame putLong(String name, long value) {
    return set(name, value == 0 ? null : Unsigned.format(value));
  }

  Frame putInt(String name, long value) {
    return set(name, value == 0 ? null : Long.valueOf(value));
  }

  Frame putSlots(int[] numbers) {
    return set("to_slots", numbers);
  }

  int[] getSlots() {
    Object numbers = fields.get("to_slots");
    return numbers instanceof int[] ? (int[]) numbers : new int[0];
  }

  /** Removes {@code to_slots}, so that a message which the application keeps does not retain it. */
  int[] takeSlots() {
    int[] numbers = getSlots();
    fields.remove("to_slots");
    return numbers;
  }

  Frame putPayload(ByteString bytes) {
    return set("payload", bytes.size() == 0 ? null : bytes);
  }

  ByteString getPayload() {
    Object value = fields.get("payload");
    return value instanceof ByteString
        ? (ByteString) value
        : ByteString.encodeUtf8(getString("payload"));
  }

  private Frame set(String name, @Nullable Object value) {
    if (value == null) {
      fields.remove(name);
    } else {
      fields.put(name, value);
    }
    return this;
  }

  String getString(String name) {
    Object value = fields.get(name);
    if (value instanceof ByteString) {
      return ((ByteString) value).utf8();
    }
    return value instanceof String ? (String) value : "";
  }

  @Nullable String getStringOrNull(String name) {
    String value = getString(name);
    return value.isEmpty() ? null : value;
  }

  boolean getBoolean(String name) {
    return Boolean.TRUE.equals(fields.get(name));
  }

  /** Throws a NumberFormatException if the field is a string but no number. */
  long getLong(String name) {
    Object value = fields.get(name);
    if (value instanceof Long) {
      return (Long) value;
    }
    return value instanceof String ? Unsigned.parse((String) value) : 0;
  }

  /** Throws an IllegalArgumentException if the number needs more than {@code size} bytes. */
  long getUnsigned(String name, int size) {
    long value = getLong(name);
    long max = -1L >>> (64 - 8 * size);
    if (Unsigned.above(value, max)) {
      throw new IllegalArgumentException(name + ": want a whole number from 0 to " + max);
    }
    return value;
  }

  int getInt(String name) {
    long value = getLong(name);
    return Unsigned.above(value, Integer.MAX_VALUE) ? Integer.MAX_VALUE : (int) value;
  }

  List<String> getStrings(String name) {
    return elements(name, String.class);
  }

  List<Frame> getFrames(String name) {
    return elements(name, Frame.class);
  }

  private <T> List<T> elements(String name, Class<T> type) {
    Object value = fields.get(name);
    if (!(value instanceof List)) {
      return Collections.emptyList();
    }
    List<T> elements = new ArrayList<>();
    for (Object element : (List<?>) value) {
      if (type.isInstance(element)) {
        elements.add(type.cast(element));
      }
    }
    return Collections.unmodifiableList(elements);
  }

  Code code() {
    return Code.of(getInt("code"));
  }

  /** Estimates the bytes that the frame takes in memory, for the limits of queues. */
  int weight() {
    return 512 + getPayload().size();
  }

  static Frame parse(String json) throws IOException {
    JsonReader in = new JsonReader(new StringReader(json));
    if (in.peek() != JsonToken.BEGIN_OBJECT) {
      throw new IOException("a frame is no JSON object");
    }
    Frame frame = readObject(in, 1);
    if (in.peek() != JsonToken.END_DOCUMENT) {
      throw new IOException("text follows a frame");
    }
    return frame;
  }

  private static Frame readObject(JsonReader in, int depth) throws IOException {
    Frame frame = new Frame();
    in.beginObject();
    while (in.hasNext()) {
      String name = in.nextName();
      frame.set(name, read(in, depth));
    }
    in.endObject();
    if (frame.has("payload_b64")) {
      ByteString bytes = ByteString.decodeBase64(frame.getString("payload_b64"));
      if (bytes == null) {
        throw new IOException("payload_b64 is not base64");
      }
      frame.putPayload(bytes).set("payload_b64", null);
    }
    return frame;
  }

  /** Keeps the digits of a number, because a double would round it. */
  private static @Nullable Object read(JsonReader in, int depth) throws IOException {
    JsonToken token = in.peek();
    if (token == JsonToken.STRING || token == JsonToken.NUMBER) {
      return in.nextString();
    }
    if (token == JsonToken.BOOLEAN) {
      return in.nextBoolean();
    }
    if (token == JsonToken.NULL || depth == MAX_DEPTH) {
      in.skipValue();
      return null;
    }
    if (token == JsonToken.BEGIN_OBJECT) {
      return readObject(in, depth + 1);
    }
    List<Object> elements = new ArrayList<>();
    in.beginArray();
    while (in.hasNext()) {
      Object element = read(in, depth + 1);
      if (element != null) {
        elements.add(element);
      }
    }
    in.endArray();
    return elements;
  }

  String toJson() {
    StringWriter text = new StringWriter();
    try {
      write(new JsonWriter(text), this);
    } catch (IOException e) {
      throw new AssertionError(e); // a StringWriter does not fail
    }
    return text.toString();
  }

  private static void writePayload(JsonWriter out, ByteString bytes) throws IOException {
    String text = bytes.utf8();
    if (ByteString.encodeUtf8(text).equals(bytes)) {
      out.name("payload").value(text);
    } else {
      out.name("payload_b64").value(bytes.base64());
    }
  }

  private static void write(JsonWriter out, Object value) throws IOException {
    if (value instanceof String) {
      out.value((String) value);
    } else if (value instanceof Long) {
      out.value(((Long) value).longValue());
    } else if (value instanceof Boolean) {
      out.value(((Boolean) value).booleanValue());
    } else if (value instanceof Frame) {
      out.beginObject();
      for (Map.Entry<String, Object> field : ((Frame) value).fields.entrySet()) {
        if (field.getValue() instanceof ByteString) {
          writePayload(out, (ByteString) field.getValue());
        } else {
          write(out.name(field.getKey()), field.getValue());
        }
      }
      out.endObject();
    } else {
      out.beginArray();
      for (Object element : (List<?>) value) {
        write(out, element);
      }
      out.endArray();
    }
  }
}
