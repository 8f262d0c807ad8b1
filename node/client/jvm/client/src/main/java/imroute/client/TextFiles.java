package imroute.client;

import java.io.File;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import okio.BufferedSource;
import okio.ByteString;
import okio.Okio;

/** Reads files of keys and secrets as the nodes do. */
final class TextFiles {
  private static final int MAX_BYTES = 1 << 20;
  private static final ByteString UTF16LE_MARK = ByteString.decodeHex("fffe");
  private static final ByteString UTF16BE_MARK = ByteString.decodeHex("feff");

  private TextFiles() {}

  /** Returns the text of a file: UTF-16 if it has that byte order mark, and otherwise UTF-8. */
  static String read(File file) {
    ByteString bytes = bytesOf(file);
    boolean isUtf16 = bytes.startsWith(UTF16LE_MARK) || bytes.startsWith(UTF16BE_MARK);
    Charset encoding = isUtf16 ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8;
    try {
      return normalize(file.toString(), decode(bytes, encoding));
    } catch (CharacterCodingException e) {
      throw new IllegalArgumentException(
          file + " is not valid " + encoding + ": save it as UTF-8", e);
    }
  }

  private static ByteString bytesOf(File file) {
    try (BufferedSource in = Okio.buffer(Okio.source(file))) {
      if (in.request(MAX_BYTES + 1)) {
        throw new IOException("it is larger than " + MAX_BYTES + " bytes");
      }
      return in.readByteString();
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot read " + file + ": " + e.getMessage(), e);
    }
  }

  /** Unlike the constructors of String, this replaces no invalid bytes. */
  static String decode(ByteString bytes, Charset encoding) throws CharacterCodingException {
    return encoding.newDecoder().decode(bytes.asByteBuffer()).toString();
  }

  /** Converts line ends, and removes byte order marks. Files that were joined have several. */
  static String normalize(String name, String text) {
    if (text.indexOf(0) >= 0) {
      throw new IllegalArgumentException(
          name + " has NUL characters, as UTF-16 has when it is read as UTF-8: save it as UTF-8");
    }
    return text.replaceAll("\r\n?", "\n").replaceAll("(^|\n)\ufeff", "$1");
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
