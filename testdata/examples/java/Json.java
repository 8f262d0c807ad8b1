import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/**
 * As much JSON as frames need, because the JDK has none: numbers are whole. In your own program,
 * Jackson or Gson can take the place of this file.
 */
final class Json {
  private final String text;
  private int offset;

  private Json(String text) {
    this.text = text;
  }

  /** Writes an object whose values are strings, numbers and booleans. */
  static String write(Map<String, Object> object) {
    var out = new StringJoiner(",", "{", "}");
    object.forEach(
        (key, value) -> out.add(quote(key) + ":" + (value instanceof String s ? quote(s) : value)));
    return out.toString();
  }

  /** Reads an object. Throws IllegalArgumentException if the text is none. */
  static Map<String, Object> read(String text) {
    return new Json(text).object();
  }

  private static String quote(String text) {
    var out = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c < ' ' || c == '"' || c == '\\') {
        out.append(String.format("\\u%04x", (int) c));
      } else {
        out.append(c);
      }
    }
    return out.append('"').toString();
  }

  private Object value() {
    if (skip("true")) {
      return true;
    }
    if (skip("false")) {
      return false;
    }
    if (skip("null")) {
      return null;
    }
    return switch (peek()) {
      case '{' -> object();
      case '[' -> array();
      case '"' -> string();
      default -> number();
    };
  }

  private Map<String, Object> object() {
    var object = new LinkedHashMap<String, Object>();
    expect("{");
    while (!skip("}")) {
      if (!object.isEmpty()) {
        expect(",");
      }
      String key = string();
      expect(":");
      object.put(key, value());
    }
    return object;
  }

  private List<Object> array() {
    var array = new ArrayList<Object>();
    expect("[");
    while (!skip("]")) {
      if (!array.isEmpty()) {
        expect(",");
      }
      array.add(value());
    }
    return array;
  }

  private String string() {
    var out = new StringBuilder();
    expect("\"");
    for (char c = next(); c != '"'; c = next()) {
      out.append(c == '\\' ? escaped() : c);
    }
    return out.toString();
  }

  private char escaped() {
    char c = next();
    return switch (c) {
      case 'b' -> '\b';
      case 'f' -> '\f';
      case 'n' -> '\n';
      case 'r' -> '\r';
      case 't' -> '\t';
      case 'u' -> (char) Integer.parseInt("" + next() + next() + next() + next(), 16);
      default -> c;
    };
  }

  private long number() {
    int start = offset;
    while (peek() == '-' || Character.isDigit(peek())) {
      offset++;
    }
    return Long.parseLong(text.substring(start, offset));
  }

  /** Skips white space, and then the token if it comes next. */
  private boolean skip(String token) {
    while (Character.isWhitespace(peek())) {
      offset++;
    }
    boolean found = text.startsWith(token, offset);
    if (found) {
      offset += token.length();
    }
    return found;
  }

  private void expect(String token) {
    if (!skip(token)) {
      throw new IllegalArgumentException("JSON lacks " + token + " at offset " + offset);
    }
  }

  private char peek() {
    if (offset == text.length()) {
      throw new IllegalArgumentException("JSON ends too early");
    }
    return text.charAt(offset);
  }

  private char next() {
    char c = peek();
    offset++;
    return c;
  }
}
