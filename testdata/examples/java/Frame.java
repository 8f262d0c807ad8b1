import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A frame of the protocol. An absent field reads as empty or zero. */
record Frame(Map<String, Object> fields) {
  static final int DELIVERED = 1;
  static final int TIMEOUT = 4;
  static final int UNKNOWN = 5;
  static final int STORED = 14;
  static final int JOINED = 20;
  static final int SUPERSEDED = 102;
  static final int CONNECTION_LOST = 116;
  static final int OK = 200;

  static Frame of(String type) {
    return new Frame(Map.of("type", type));
  }

  /** Returns a copy with one more field. */
  Frame with(String name, Object value) {
    var copy = new LinkedHashMap<>(fields);
    copy.put(name, value);
    return new Frame(copy);
  }

  Frame withCode(int code, String reason) {
    return with("code", code).with("reason", reason);
  }

  boolean is(String type) {
    return text("type").equals(type);
  }

  boolean has(String name) {
    return fields.containsKey(name);
  }

  int code() {
    return (int) number("code");
  }

  String text(String name) {
    return fields.getOrDefault(name, "").toString();
  }

  /** Returns a number that may need all 64 bits: compare it with Long.compareUnsigned. */
  long number(String name) {
    return has(name) ? Long.parseUnsignedLong(text(name)) : 0;
  }

  List<String> texts(String name) {
    return fields.get(name) instanceof List<?> list
        ? list.stream().map(Object::toString).toList()
        : List.of();
  }
}
