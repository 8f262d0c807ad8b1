package imroute.client;

import java.io.File;
import java.io.IOException;
import java.util.Map;

/**
 * Keeps the position, the outbox, read marks and saved views while the app does not run. One client
 * uses it at a time. Each value names its user, so users may take turns if each sets a client id,
 * and always the same one. The methods may block, and may be called from several threads, but never
 * for one key at once. Keys consist of up to 80 ASCII letters, digits and hyphens.
 */
public interface Storage {
  /** Returns all keys with their values. The client calls this once, before its first login. */
  Map<String, String> load() throws IOException;

  /** Sets a value, wholly or not at all, and returns when it would survive the end of the app. */
  void put(String key, String value) throws IOException;

  /** Removes a key, if it is there. */
  void remove(String key) throws IOException;

  /** Returns a storage with one file for each key. It creates the folder, and needs it alone. */
  static Storage inFolder(File folder) {
    return new FolderStorage(folder);
  }
}
