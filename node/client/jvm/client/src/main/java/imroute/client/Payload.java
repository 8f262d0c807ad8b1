package imroute.client;

import okio.ByteString;
import okio.Utf8;
import org.jspecify.annotations.Nullable;

/** The content of a message, as text or as bytes. It is converted only on demand. */
final class Payload {
  static final Payload EMPTY = of("");

  private final String text;
  private final @Nullable ByteString bytes;

  private Payload(String text, @Nullable ByteString bytes) {
    this.text = text;
    this.bytes = bytes;
  }

  static Payload of(String text) {
    return new Payload(text, null);
  }

  static Payload of(byte[] bytes) {
    return of(ByteString.of(bytes));
  }

  static Payload of(ByteString bytes) {
    return new Payload("", bytes);
  }

  static Payload of(Frame frame) {
    if (!frame.has("payload_b64")) {
      return of(frame.getString("payload"));
    }
    ByteString bytes = ByteString.decodeBase64(frame.getString("payload_b64"));
    if (bytes == null) {
      throw new IllegalArgumentException("payload_b64 is not base64");
    }
    return of(bytes);
  }

  Frame addTo(Frame frame) {
    return bytes == null ? frame.put("payload", text) : frame.put("payload_b64", bytes.base64());
  }

  String text() {
    return bytes == null ? text : bytes.utf8();
  }

  /** Returns the text without a last character that is not yet complete. */
  String wholeCharacters() {
    if (bytes == null) {
      return text;
    }
    for (int have = 1; have <= Math.min(3, bytes.size()); have++) {
      int lead = bytes.getByte(bytes.size() - have) & 0xff;
      if ((lead & 0xc0) != 0x80) {
        int need = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc0 ? 2 : 1;
        return have < need ? bytes.substring(0, bytes.size() - have).utf8() : bytes.utf8();
      }
    }
    return bytes.utf8();
  }

  ByteString bytes() {
    return bytes == null ? ByteString.encodeUtf8(text) : bytes;
  }

  long size() {
    return bytes == null ? Utf8.size(text) : bytes.size();
  }
}
