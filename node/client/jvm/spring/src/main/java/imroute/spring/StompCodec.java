package imroute.spring;

import static org.springframework.messaging.support.NativeMessageHeaderAccessor.NATIVE_HEADERS;

import java.io.EOFException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import okio.Buffer;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageHeaders;
import org.springframework.messaging.simp.SimpMessageHeaderAccessor;
import org.springframework.messaging.simp.stomp.StompCommand;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.util.MimeType;

/**
 * A broker's message as bytes: a byte for its handler, its body, and then the type, name and text
 * of each header. Headers with other objects, such as the sender's principal, stay in their
 * instance.
 */
final class StompCodec {
  /** {@code forUser} selects the handler of user destinations instead of the broker. */
  record Copy(boolean forUser, Message<byte[]> message) {}

  /**
   * The value of the header {@link #HEADER}: the latest possible time, on this instance's clock.
   */
  record Published(long time) {
    static final String HEADER = "imroutePublished";
  }

  private record Type(Class<?> of, Function<String, Object> parse) {}

  /** The index is the number on the wire, so only append. */
  private static final List<Type> TYPES =
      List.of(
          new Type(String.class, text -> text),
          new Type(MimeType.class, MimeType::valueOf),
          new Type(StompCommand.class, StompCommand::valueOf),
          new Type(Boolean.class, Boolean::valueOf),
          new Type(Integer.class, Integer::valueOf),
          new Type(Long.class, Long::valueOf),
          new Type(Double.class, Double::valueOf));

  /** The type of a header of the STOMP frame, which may be repeated. */
  private static final int NATIVE = 255;

  /** The type of the time of publishing. */
  private static final int TIME = 254;

  private StompCodec() {}

  static byte[] encode(boolean forUser, byte[] body, MessageHeaders headers) {
    Buffer out = new Buffer().writeByte(forUser ? 1 : 0).writeInt(body.length).write(body);
    headers.forEach((name, value) -> {
      for (int type = 0; type < TYPES.size(); type++) {
        if (TYPES.get(type).of().isInstance(value) && !name.equals(MessageHeaders.TIMESTAMP)) {
          writeHeader(out, type, name, value);
        }
      }
    });
    if (headers.get(NATIVE_HEADERS) instanceof Map<?, ?> frame) {
      frame.forEach((name, values) -> {
        if (values instanceof List<?> list) {
          list.forEach(value -> writeHeader(out, NATIVE, name, value));
        }
      });
    }
    return out.readByteArray();
  }

  /** Adds the time of publishing, on the sender's clock, to an encoded message. */
  static byte[] withTime(byte[] message, long time) {
    Buffer out = new Buffer().write(message);
    writeHeader(out, TIME, "", time);
    return out.readByteArray();
  }

  private static void writeHeader(Buffer out, int type, Object name, Object value) {
    out.writeByte(type);
    writeText(out, String.valueOf(name));
    writeText(out, String.valueOf(value));
  }

  /** {@code clockOffset} is at most the sender's clock minus this instance's. */
  static Copy decode(byte[] bytes, long clockOffset) throws IOException {
    Buffer in = new Buffer().write(bytes);
    boolean forUser = in.readByte() != 0;
    byte[] body = in.readByteArray(readLength(in));
    SimpMessageHeaderAccessor headers = SimpMessageHeaderAccessor.create();
    try {
      while (!in.exhausted()) {
        int type = in.readByte() & 0xff;
        String name = readText(in);
        String value = readText(in);
        if (type == NATIVE) {
          headers.addNativeHeader(name, value);
        } else if (type == TIME) {
          headers.setHeader(Published.HEADER, new Published(Long.parseLong(value) - clockOffset));
        } else if (type < TYPES.size()) {
          headers.setHeader(name, TYPES.get(type).parse().apply(value));
        }
      }
    } catch (IllegalArgumentException e) {
      throw new IOException("a header is malformed", e);
    }
    return new Copy(forUser, MessageBuilder.createMessage(body, headers.getMessageHeaders()));
  }

  /** Writes UTF-16 units. UTF-8 would make one name of two that differ in a lone surrogate. */
  static void writeText(Buffer out, String text) {
    out.writeInt(text.length());
    text.chars().forEach(out::writeShort);
  }

  static String readText(Buffer in) throws IOException {
    char[] text = new char[readLength(in)];
    for (int i = 0; i < text.length; i++) {
      text[i] = (char) in.readShort();
    }
    return new String(text);
  }

  static int readLength(Buffer in) throws IOException {
    int length = in.readInt();
    if (length < 0 || length > in.size()) {
      throw new EOFException("a length of " + length + " exceeds the data");
    }
    return length;
  }
}
