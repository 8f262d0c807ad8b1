package imroute.client;

import java.io.IOException;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import okio.Buffer;
import okio.ByteString;
import okio.Utf8;
import org.jspecify.annotations.Nullable;

/** Writes and reads the frames of a connection. docs/reference/protocol.md describes the bytes. */
final class BinaryForm {
  static final String SUBPROTOCOL = "imroute.v1.binary";

  private static final int LENGTH_BYTES = 4;
  private static final int MAX_FRAME = 64 << 20;
  private static final int MAX_NAME = 255;
  private static final int MAX_MAP = 8 << 10;
  private static final int MAX_MAP_WITH_TOKEN = 32 << 10;

  // In place of the type.
  private static final int SLOT = 45;
  private static final int BUNDLE = 50;

  // In the byte of the ack.
  private static final int ONCE = 16;
  private static final int REQUEST = 32;
  private static final int KEEP = 64;
  private static final int MAP_FOLLOWS = 128;

  /** A number that follows the id of a fixed header if its flag is set. */
  private static final class HeaderNumber {
    final int flag;
    final String name;
    final int size;

    HeaderNumber(int flag, String name, int size) {
      this.flag = flag;
      this.name = name;
      this.size = size;
    }
  }

  private static final HeaderNumber[] NUMBERS = {
    new HeaderNumber(1, "instance", 8),
    new HeaderNumber(2, "epoch", 8),
    new HeaderNumber(4, "timeout_ms", 4),
    new HeaderNumber(8, "code", 2),
    new HeaderNumber(16, "re", 8),
    new HeaderNumber(16, "re_instance", 8),
    new HeaderNumber(16, "fault", 4)
  };

  private static final Set<String> TYPES_WITH_HEADER =
      setOf("send deliver ack result entry edit append react unreact data stop restart");
  private static final Set<String> BEFORE_MAP = setOf("type slot to_slots");
  private static final Set<String> IN_HEADER =
      setOf(
          "type slot to_slots id ack once request keep kind to from node payload"
              + " instance epoch timeout_ms code re re_instance fault");

  private BinaryForm() {}

  private static Set<String> setOf(String words) {
    return new HashSet<>(Arrays.asList(words.split(" ")));
  }

  /**
   * Returns a frame with its length. Throws an IllegalArgumentException if a field does not fit,
   * because a node would end the connection.
   */
  static ByteString encode(Frame frame) {
    Buffer body = new Buffer();
    writeSlots(body, frame);
    body.writeByte(Layout.TYPES.numberIn(frame));
    if (TYPES_WITH_HEADER.contains(frame.type())) {
      writeHeader(body, frame);
      body.write(frame.getPayload());
    } else {
      writeMap(body, frame, Layout.FRAME.toMap(frame, BEFORE_MAP));
    }
    Buffer whole = new Buffer().writeInt((int) body.size());
    whole.write(body, body.size());
    return whole.readByteString();
  }

  private static void writeSlots(Buffer out, Frame frame) {
    int[] slots = frame.getSlots();
    if (slots.length > 0) {
      out.writeByte(BUNDLE).writeShort(slots.length);
      for (int slot : slots) {
        out.writeInt(slot);
      }
    } else if (frame.has("slot")) {
      out.writeByte(SLOT).writeInt((int) frame.getLong("slot"));
    }
  }

  private static void writeHeader(Buffer out, Frame frame) {
    boolean isResult = frame.type().equals("result");
    String from = isResult ? "node" : "from";
    Map<Long, Object> map = Layout.FRAME.toMap(frame, IN_HEADER);
    int flags = 0;
    for (HeaderNumber number : NUMBERS) {
      flags |= frame.has(number.name) ? number.flag : 0;
    }
    int mode = Layout.ACKS.numberIn(frame);
    mode |= frame.getBoolean("once") ? ONCE : 0;
    mode |= frame.getBoolean("request") ? REQUEST : 0;
    mode |= frame.getBoolean("keep") ? KEEP : 0;
    mode |= map.isEmpty() || isResult ? 0 : MAP_FOLLOWS;
    out.writeByte(flags).writeByte(mode).writeByte(Layout.KINDS.numberIn(frame));
    out.writeByte(sizeOfName(frame, "to")).writeByte(sizeOfName(frame, from)).writeByte(0);
    out.writeLong(frame.getLong("id"));
    for (HeaderNumber number : NUMBERS) {
      if ((flags & number.flag) != 0) {
        Unsigned.write(out, frame.getUnsigned(number.name, number.size), number.size);
      }
    }
    out.writeUtf8(frame.getString("to")).writeUtf8(frame.getString(from));
    if (!map.isEmpty()) {
      writeMap(out, frame, map);
    }
  }

  private static int sizeOfName(Frame frame, String field) {
    long size = Utf8.size(frame.getString(field));
    if (size > MAX_NAME) {
      throw new IllegalArgumentException(field + " is " + size + " bytes long, which no name is");
    }
    return (int) size;
  }

  private static void writeMap(Buffer out, Frame frame, Map<Long, Object> map) {
    long start = out.size();
    Cbor.write(out, map);
    long size = out.size() - start;
    boolean carriesToken = frame.type().equals("login") || frame.type().equals("renew");
    int limit = carriesToken ? MAX_MAP_WITH_TOKEN : MAX_MAP;
    if (size > limit) {
      throw new IllegalArgumentException(
          frame.type() + ": the fields take " + size + " bytes: at most " + limit);
    }
  }

  /**
   * Takes the next frame from the bytes of a connection, or returns null if it has not arrived in
   * full. It skips frames of unknown types.
   */
  static @Nullable Frame next(Buffer stream) throws IOException {
    while (stream.size() >= LENGTH_BYTES) {
      long size = 0;
      for (int i = 0; i < LENGTH_BYTES; i++) {
        size = size << 8 | (stream.getByte(i) & 0xff);
      }
      if (size > MAX_FRAME) {
        throw new IOException("a frame of " + size + " bytes is too large");
      }
      if (stream.size() < LENGTH_BYTES + size) {
        break;
      }
      stream.skip(LENGTH_BYTES);
      Buffer body = new Buffer();
      body.write(stream, size);
      Frame frame = decode(body);
      if (frame != null) {
        return frame;
      }
    }
    return null;
  }

  private static @Nullable Frame decode(Buffer in) throws IOException {
    Frame frame = new Frame();
    long type = Unsigned.read(in, 1);
    if (type == SLOT) {
      frame.putLong("slot", Unsigned.read(in, 4));
      type = Unsigned.read(in, 1);
    } else if (type == BUNDLE) {
      int[] slots = new int[(int) Unsigned.read(in, 2)];
      for (int i = 0; i < slots.length; i++) {
        slots[i] = in.readInt();
      }
      frame.putSlots(slots);
      type = Unsigned.read(in, 1);
    }
    if (!Layout.TYPES.has(type)) {
      return null;
    }
    frame.put("type", Layout.TYPES.nameOf(type));
    if (!TYPES_WITH_HEADER.contains(frame.type())) {
      return Layout.FRAME.read(Cbor.read(in), frame);
    }
    readHeader(in, frame);
    return frame.putPayload(in.readByteString());
  }

  private static void readHeader(Buffer in, Frame frame) throws IOException {
    boolean isResult = frame.type().equals("result");
    long flags = Unsigned.read(in, 1);
    long mode = Unsigned.read(in, 1);
    frame
        .put("ack", Layout.ACKS.nameOf(mode % ONCE))
        .put("once", (mode & ONCE) != 0)
        .put("request", (mode & REQUEST) != 0)
        .put("keep", (mode & KEEP) != 0)
        .put("kind", Layout.KINDS.nameOf(Unsigned.read(in, 1)));
    long toSize = Unsigned.read(in, 1);
    long fromSize = Unsigned.read(in, 1);
    long unusedSize = Unsigned.read(in, 1);
    frame.putLong("id", in.readLong());
    for (HeaderNumber number : NUMBERS) {
      if ((flags & number.flag) != 0) {
        frame.putLong(number.name, Unsigned.read(in, number.size));
      }
    }
    frame.put("to", in.readUtf8(toSize)).put(isResult ? "node" : "from", in.readUtf8(fromSize));
    in.skip(unusedSize);
    if (isResult ? !in.exhausted() : (mode & MAP_FOLLOWS) != 0) {
      Layout.FRAME.read(Cbor.read(in), frame);
    }
  }
}
