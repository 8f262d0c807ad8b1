import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** The last stored change that the program has handled. A file keeps it across restarts. */
final class Position {
  private final Path file;
  private boolean known;
  private long at;

  Position(Path file) throws IOException {
    this.file = file;
    known = Files.exists(file);
    at = known ? Long.parseUnsignedLong(Files.readString(file).strip()) : 0;
  }

  /** Returns the frame that asks for all later changes. */
  Frame sync() {
    Frame sync = Frame.of("sync").with("keep", true).with("first", "1").with("limit", 1000);
    if (at != 0) {
      return sync.with("at", Long.toUnsignedString(at));
    }
    return known ? sync.with("after", "1") : sync; // the store was empty, but the device is not new
  }

  boolean covers(long change) {
    return Long.compareUnsigned(change, at) <= 0;
  }

  void advance(long change) throws IOException {
    known = true;
    at = covers(change) ? at : change;
    Path draft = file.resolveSibling(file.getFileName() + ".new");
    Files.writeString(draft, Long.toUnsignedString(at));
    Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
  }

  void forget() throws IOException {
    known = false;
    at = 0;
    Files.deleteIfExists(file);
  }
}
