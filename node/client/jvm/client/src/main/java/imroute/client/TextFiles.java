package imroute.client;

import java.io.File;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import okio.BufferedSource;
import okio.ByteString;
import okio.Okio;
import org.jspecify.annotations.Nullable;

/** Reads files of keys and secrets as the nodes do, however an editor has saved them. */
final class TextFiles {
  private static final int MAX_BYTES = 1 << 20;
  private static final ByteString UTF8_MARK = ByteString.decodeHex("efbbbf");

  private TextFiles() {}

  /** Returns UTF-8 without a byte order mark. Bytes that are no text stay as they are. */
  static ByteString read(File file) {
    try (BufferedSource in = Okio.buffer(Okio.source(file))) {
      if (in.request(MAX_BYTES + 1)) {
        throw new IOException("it is larger than " + MAX_BYTES + " bytes");
      }
      return toUtf8(in.readByteString());
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot read " + file + ": " + e.getMessage(), e);
    }
  }

  /**
   * Repairs the text of a file that the application has read as UTF-8, if it was not quite that.
   */
  static String repair(String text) {
    // The mark of UTF-16 has become two replacement characters, and ASCII has kept its bytes.
    boolean wasUtf16 = text.startsWith("\ufffd\ufffd") && text.indexOf(0) >= 0;
    return toUtf8(ByteString.encodeUtf8(wasUtf16 ? text.substring(2) : text)).utf8();
  }

  private static ByteString toUtf8(ByteString bytes) {
    Charset wide = utf16Of(bytes);
    ByteString text = wide == null ? bytes : ByteString.encodeUtf8(bytes.string(wide));
    return text.startsWith(UTF8_MARK) ? text.substring(UTF8_MARK.size()) : text;
  }

  /** Recognizes UTF-16 by its mark, or by the zero bytes of two ASCII characters. */
  private static @Nullable Charset utf16Of(ByteString bytes) {
    if (bytes.size() < 4 || bytes.size() % 2 != 0) {
      return null;
    }
    int start = bytes.asByteBuffer().getInt();
    if (start >>> 16 == 0xfffe || (start & 0x00ff00ff) == 0) {
      return StandardCharsets.UTF_16LE;
    }
    return start >>> 16 == 0xfeff || (start & 0xff00ff00) == 0 ? StandardCharsets.UTF_16BE : null;
  }

  /** Removes the white space that the nodes remove, which includes a no-break space. */
  static String trim(String text) {
    int start = 0;
    int end = text.length();
    while (start < end && isSpace(text.charAt(start))) {
      start++;
    }
    while (start < end && isSpace(text.charAt(end - 1))) {
      end--;
    }
    return text.substring(start, end);
  }

  private static boolean isSpace(char c) {
    return c <= ' ' || c == 0x85 || Character.isSpaceChar(c);
  }
}
