package imroute.client;

import okio.Buffer;

/** The numbers that the protocol derives with SHA-256. */
final class Hashes {
  private Hashes() {}

  static long ofText(String text) {
    return first8(new Buffer().writeUtf8(text));
  }

  static long ofLines(Iterable<String> lines) {
    Buffer input = new Buffer();
    lines.forEach(line -> input.writeUtf8(line).writeByte('\n'));
    return first8(input);
  }

  /** Returns the number under which a message with this key is sent. */
  static long ofKey(String key) {
    return ofText(key) | 1;
  }

  /** Returns the {@code instance} that recipients see in what a client sends under a number. */
  static long ofSender(long instance, String tenant, String client) {
    return notZero(
        new Buffer().writeLong(instance).writeUtf8(tenant).writeByte(255).writeUtf8(client));
  }

  /** Returns the {@code instance} that a service sees in the requests of a client. */
  static long forService(long instance, String service) {
    return notZero(new Buffer().writeLong(instance).writeByte(6).writeUtf8(service));
  }

  private static long notZero(Buffer input) {
    long hash = first8(input);
    return hash == 0 ? 1 : hash;
  }

  private static long first8(Buffer input) {
    return input.sha256().asByteBuffer().getLong();
  }
}
