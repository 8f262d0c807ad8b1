package imroute.client;

import java.util.HashMap;
import java.util.Map;

/** The values of a field that has names in a {@link Frame}, and numbers in the binary form. */
final class Names {
  private final String field;
  private final Map<Long, String> names = new HashMap<>();
  private final Map<String, Integer> numbers = new HashMap<>();

  Names(String field) {
    this.field = field;
  }

  Names add(int number, String name) {
    names.put((long) number, name);
    numbers.put(name, number);
    return this;
  }

  boolean has(long number) {
    return names.containsKey(number);
  }

  /** The name of a number that a later release has added is its digits. */
  String nameOf(long number) {
    String name = names.get(number);
    return name == null ? Unsigned.format(number) : name;
  }

  int numberIn(Frame frame) {
    Integer number = numbers.get(frame.getString(field));
    if (number == null) {
      throw new IllegalArgumentException(field + ": unknown value " + frame.getString(field));
    }
    return number;
  }
}
