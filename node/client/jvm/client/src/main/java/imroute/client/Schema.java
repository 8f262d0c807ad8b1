package imroute.client;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Converts between the fields of a {@link Frame} and a CBOR map. */
final class Schema {
  enum Form {
    TEXT,
    TEXTS,
    INT,
    LONG,
    /** The number 1 for true. */
    FLAG,
    BOOLEAN,
    ACK,
    KIND,
    REFS,
    REACTIONS
  }

  private static final class Field {
    final long key;
    final String name;
    final Form form;

    Field(long key, String name, Form form) {
      this.key = key;
      this.name = name;
      this.form = form;
    }
  }

  private final Map<Object, Field> byKey = new HashMap<>();
  private final Map<String, Field> byName = new HashMap<>();

  Schema add(int key, String name, Form form) {
    Field field = new Field(key, name, form);
    byKey.put(field.key, field);
    byName.put(name, field);
    return this;
  }

  /** Throws an IllegalArgumentException if a field has no key, or its value does not fit. */
  Map<Long, Object> toMap(Frame frame, Set<String> except) {
    Map<Long, Object> map = new TreeMap<>();
    for (String name : frame.names()) {
      if (except.contains(name)) {
        continue;
      }
      Field field = byName.get(name);
      if (field == null) {
        throw new IllegalArgumentException(name + " is not allowed here");
      }
      map.put(field.key, valueOf(field, frame));
    }
    return map;
  }

  private static Object valueOf(Field field, Frame frame) {
    switch (field.form) {
      case TEXT:
        return frame.getString(field.name);
      case TEXTS:
        return frame.getStrings(field.name);
      case INT:
        return frame.getUnsigned(field.name, 4);
      case LONG:
        return frame.getLong(field.name);
      case FLAG:
        return frame.getBoolean(field.name) ? 1L : 0L;
      case BOOLEAN:
        return frame.getBoolean(field.name);
      case ACK:
        return (long) Layout.ACKS.numberIn(frame);
      case KIND:
        return (long) Layout.KINDS.numberIn(frame);
      default:
        List<Object> maps = new ArrayList<>();
        for (Frame element : frame.getFrames(field.name)) {
          maps.add(elementsOf(field).toMap(element, Collections.emptySet()));
        }
        return maps;
    }
  }

  private static Schema elementsOf(Field list) {
    return list.form == Form.REFS ? Layout.REF : Layout.REACTION;
  }

  /** Adds the fields of a map to a frame, and ignores unknown keys. */
  Frame read(@Nullable Object map, Frame into) throws IOException {
    for (Map.Entry<?, ?> pair : ((Map<?, ?>) as(Map.class, map)).entrySet()) {
      Field field = byKey.get(pair.getKey());
      if (field != null && pair.getValue() != null) {
        put(field, pair.getValue(), into);
      }
    }
    return into;
  }

  private static Frame put(Field field, Object value, Frame frame) throws IOException {
    switch (field.form) {
      case TEXT:
        return frame.put(field.name, as(String.class, value));
      case INT:
      case LONG:
        return frame.putLong(field.name, as(Long.class, value));
      case FLAG:
        return frame.put(field.name, as(Long.class, value) != 0);
      case BOOLEAN:
        return frame.put(field.name, as(Boolean.class, value));
      case ACK:
        return frame.put(field.name, Layout.ACKS.nameOf(as(Long.class, value)));
      case KIND:
        return frame.put(field.name, Layout.KINDS.nameOf(as(Long.class, value)));
      default:
        List<Object> elements = new ArrayList<>();
        for (Object element : as(List.class, value)) {
          elements.add(
              field.form == Form.TEXTS
                  ? as(String.class, element)
                  : elementsOf(field).read(element, new Frame()));
        }
        return frame.put(field.name, elements);
    }
  }

  private static <T> T as(Class<T> type, @Nullable Object value) throws IOException {
    if (value == null || !type.isInstance(value)) {
      throw new IOException("a field of a frame has the wrong type");
    }
    return type.cast(value);
  }
}
