package imroute.client;

import java.io.EOFException;
import okio.Buffer;

/** Unsigned 64-bit numbers. The methods of Long for them need Android API 26. */
final class Unsigned {
  private static final long MAX_TENTH = 1844674407370955161L;

  private Unsigned() {}

  static int compare(long a, long b) {
    return Long.compare(a + Long.MIN_VALUE, b + Long.MIN_VALUE);
  }

  static boolean above(long a, long b) {
    return compare(a, b) > 0;
  }

  static long max(long a, long b) {
    return above(a, b) ? a : b;
  }

  /** Reads a big-endian number of {@code size} bytes. */
  static long read(Buffer in, int size) throws EOFException {
    long value = 0;
    for (int i = 0; i < size; i++) {
      value = value << 8 | (in.readByte() & 0xff);
    }
    return value;
  }

  static void write(Buffer out, long value, int size) {
    for (int shift = 8 * (size - 1); shift >= 0; shift -= 8) {
      out.writeByte((int) (value >>> shift));
    }
  }

  static String format(long value) {
    if (value >= 0) {
      return Long.toString(value);
    }
    long tenth = (value >>> 1) / 5;
    return Long.toString(tenth) + (value - tenth * 10);
  }

  static long parse(String digits) {
    if (digits.isEmpty()) {
      throw new NumberFormatException("an empty number");
    }
    long value = 0;
    for (int i = 0; i < digits.length(); i++) {
      int digit = digits.charAt(i) - '0';
      if (digit < 0 || digit > 9 || above(value, MAX_TENTH) || (value == MAX_TENTH && digit > 5)) {
        throw new NumberFormatException("not an unsigned 64-bit number: " + digits);
      }
      value = value * 10 + digit;
    }
    return value;
  }
}
