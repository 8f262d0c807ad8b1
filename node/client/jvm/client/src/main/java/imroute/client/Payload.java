package imroute.client;

import okio.ByteString;
import org.jspecify.annotations.Nullable;

/** The content of a message. Its bytes are decoded as text only on demand. */
final class Payload {
  static final Payload EMPTY = of(ByteString.EMPTY);

  private final ByteString bytes;

  /** All recipients of a bundle share it. */
  private @Nullable String text;

  private Payload(ByteString bytes) {
    this.bytes = bytes;
  }

  static Payload of(String text) {
    return of(ByteString.encodeUtf8(text));
  }

  static Payload of(byte[] bytes) {
    return of(ByteString.of(bytes));
  }

  static Payload of(ByteString bytes) {
    return new Payload(bytes);
  }

  static Payload of(Frame frame) {
    return of(frame.getPayload());
  }

  Frame addTo(Frame frame) {
    return frame.putPayload(bytes);
  }

  synchronized String text() {
    if (text == null) {
      text = bytes.utf8();
    }
    return text;
  }

  /** Returns the text without a last character that is not yet complete. */
  String wholeCharacters() {
    for (int have = 1; have <= Math.min(3, bytes.size()); have++) {
      int lead = bytes.getByte(bytes.size() - have) & 0xff;
      if ((lead & 0xc0) != 0x80) {
        int need = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc0 ? 2 : 1;
        return have < need ? bytes.substring(0, bytes.size() - have).utf8() : text();
      }
    }
    return text();
  }

  ByteString bytes() {
    return bytes;
  }

  long size() {
    return bytes.size();
  }
}
