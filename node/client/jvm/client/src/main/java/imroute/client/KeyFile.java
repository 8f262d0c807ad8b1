package imroute.client;

import java.io.File;
import java.util.List;
import java.util.function.Supplier;
import java.util.logging.Logger;

/**
 * Follows a file of keys through a rotation.
 *
 * <p>The nodes may see a change before or after this process does, and a token with a key that they
 * lack is refused permanently. So the file is read for each token, a removed key is dropped at
 * once, and otherwise a new first key takes over only after a delay.
 */
final class KeyFile implements Supplier<SigningKey> {
  private final File file;
  private final long delayMillis;

  /** False for a pipe, which can be read only once. */
  private final boolean isRegular;

  // Guarded by this.
  private String content;
  private List<SigningKey> keys;
  private SigningKey current;
  private long changedAt = Loop.now();
  private boolean failing;

  KeyFile(File file, long delayMillis) {
    this.file = file;
    this.delayMillis = delayMillis;
    isRegular = file.isFile();
    content = TextFiles.read(file);
    keys = parse(file, content);
    current = keys.get(0);
  }

  private static List<SigningKey> parse(File file, String content) {
    try {
      return SigningKey.parse(content);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(file + ": " + e.getMessage(), e);
    }
  }

  @Override
  public synchronized SigningKey get() {
    if (isRegular) {
      readAgain();
    }
    if (Loop.now() - changedAt >= delayMillis || keys.stream().noneMatch(current::isSame)) {
      current = keys.get(0);
    }
    return current;
  }

  private void readAgain() {
    try {
      String latest = TextFiles.read(file);
      if (!latest.equals(content)) {
        keys = parse(file, latest);
        content = latest;
        changedAt = Loop.now();
      }
      failing = false;
    } catch (IllegalArgumentException e) {
      if (!failing) {
        Logger.getLogger("imroute").warning("the former keys stay in use: " + e.getMessage());
      }
      failing = true;
    }
  }
}
