package imroute.client;

import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import okio.BufferedSource;
import okio.FileSystem;
import okio.Okio;
import okio.Path;

/** A storage that replaces one file for each key, by renaming a complete copy. */
final class FolderStorage implements Storage {
  private static final String COMPLETE = ".imroute";
  private static final String PARTIAL = ".new";

  private final File folder;

  FolderStorage(File folder) {
    this.folder = folder;
  }

  @Override
  public Map<String, String> load() throws IOException {
    File[] files = folder.mkdirs() ? new File[0] : folder.listFiles();
    if (files == null) {
      throw new IOException("cannot create or read the folder " + folder);
    }
    Map<String, String> values = new HashMap<>();
    for (File file : files) {
      String name = file.getName();
      if (name.endsWith(COMPLETE)) {
        values.put(name.substring(0, name.length() - COMPLETE.length()), read(file));
      }
    }
    return values;
  }

  /** A file that is not UTF-8 counts as empty, so that the client treats its value as damaged. */
  private static String read(File file) throws IOException {
    try (BufferedSource in = Okio.buffer(Okio.source(file))) {
      return TextFiles.decode(in.readByteString(), StandardCharsets.UTF_8);
    } catch (CharacterCodingException e) {
      return "";
    }
  }

  @Override
  public void put(String key, String value) throws IOException {
    File copy = new File(folder, key + PARTIAL);
    try (FileOutputStream out = new FileOutputStream(copy)) {
      out.write(value.getBytes(StandardCharsets.UTF_8));
      out.getFD().sync();
    }
    // File.renameTo replaces no file on Windows, and java.nio.file needs Android API 26.
    FileSystem.SYSTEM.atomicMove(Path.get(copy), Path.get(new File(folder, key + COMPLETE)));
  }

  @Override
  public void remove(String key) throws IOException {
    for (String ending : new String[] {COMPLETE, PARTIAL}) {
      File file = new File(folder, key + ending);
      if (!file.delete() && file.exists()) {
        throw new IOException("cannot delete " + file);
      }
    }
  }
}
