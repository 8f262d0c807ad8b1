package imroute.client;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import okio.Buffer;
import okio.Utf8;
import org.jspecify.annotations.Nullable;

/** The part of CBOR that frames use: an unsigned Long, a Boolean, a String, a List or a Map. */
final class Cbor {
  // The major types.
  private static final int NUMBER = 0;
  private static final int BYTES = 2;
  private static final int TEXT = 3;
  private static final int LIST = 4;
  private static final int MAP = 5;
  private static final int TAG = 6;
  private static final int SIMPLE = 7;

  private static final int FALSE = 20;
  private static final int TRUE = 21;

  /** From this argument on, the real one follows in 1, 2, 4 or 8 bytes. */
  private static final int FOLLOWS = 24;

  private static final int MAX_DEPTH = 8;

  private Cbor() {}

  static void write(Buffer out, Object value) {
    if (value instanceof Long) {
      writeHead(out, NUMBER, (Long) value);
    } else if (value instanceof Boolean) {
      writeHead(out, SIMPLE, (Boolean) value ? TRUE : FALSE);
    } else if (value instanceof String) {
      writeHead(out, TEXT, Utf8.size((String) value));
      out.writeUtf8((String) value);
    } else if (value instanceof List) {
      writeHead(out, LIST, ((List<?>) value).size());
      for (Object element : (List<?>) value) {
        write(out, element);
      }
    } else {
      writeHead(out, MAP, ((Map<?, ?>) value).size());
      for (Map.Entry<?, ?> pair : ((Map<?, ?>) value).entrySet()) {
        write(out, pair.getKey());
        write(out, pair.getValue());
      }
    }
  }

  private static void writeHead(Buffer out, int major, long argument) {
    int first = major << 5;
    if (argument >>> 32 != 0) {
      out.writeByte(first + FOLLOWS + 3).writeLong(argument);
    } else if (argument >>> 16 != 0) {
      out.writeByte(first + FOLLOWS + 2).writeInt((int) argument);
    } else if (argument >>> 8 != 0) {
      out.writeByte(first + FOLLOWS + 1).writeShort((int) argument);
    } else if (argument >= FOLLOWS) {
      out.writeByte(first + FOLLOWS).writeByte((int) argument);
    } else {
      out.writeByte(first + (int) argument);
    }
  }

  /** Returns null for a value of another type, which a field of a later release may have. */
  static @Nullable Object read(Buffer in) throws IOException {
    return read(in, 1);
  }

  private static @Nullable Object read(Buffer in, int depth) throws IOException {
    int first = in.readByte() & 0xff;
    int major = first >> 5;
    int info = first & 31;
    if (info > FOLLOWS + 3 || major == TAG || depth > MAX_DEPTH + 1) {
      throw new IOException("a frame has CBOR that the protocol does not allow");
    }
    long argument = info < FOLLOWS ? info : Unsigned.read(in, 1 << (info - FOLLOWS));
    if (major >= BYTES && major <= MAP && Unsigned.above(argument, in.size())) {
      throw new IOException("a frame ends inside its fields");
    }
    switch (major) {
      case NUMBER:
        return argument;
      case BYTES:
        in.skip(argument);
        return null;
      case TEXT:
        return in.readUtf8(argument);
      case LIST:
        List<@Nullable Object> list = new ArrayList<>();
        for (long i = 0; i < argument; i++) {
          list.add(read(in, depth + 1));
        }
        return list;
      case MAP:
        Map<@Nullable Object, @Nullable Object> map = new HashMap<>();
        for (long i = 0; i < argument; i++) {
          map.put(read(in, depth + 1), read(in, depth + 1));
        }
        return map;
      default:
        return major == SIMPLE && (info == TRUE || info == FALSE) ? info == TRUE : null;
    }
  }
}
