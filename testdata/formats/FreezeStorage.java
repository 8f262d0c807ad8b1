import imroute.client.Imroute;
import imroute.client.MessageThread;
import imroute.client.Recipient;
import imroute.client.Storage;
import java.io.File;

/**
 * Writes a sample of the JVM SDK's storage: a position, a refused message and two pending ones. Run
 * it with a release's SDK, against a new node with --dev that has stored a message for ann, and
 * where the group "board" is private:
 *
 * <pre>java -cp JARS FreezeStorage.java ws://127.0.0.1:7902 FORMAT/jvm-storage</pre>
 */
final class FreezeStorage {
  public static void main(String[] args) throws Exception {
    Storage storage = Storage.inFolder(new File(args[1]));
    try (Imroute ann = start(args[0], storage)) {
      ann.inbox().thread(Recipient.group("board")).enqueue("refused").get();
      while (storage.load().size() < 2 || !storage.load().toString().contains("forbidden")) {
        Thread.sleep(100);
      }
    }
    try (Imroute offline = start(args[0] + "/nowhere", storage)) {
      MessageThread bob = offline.inbox().thread(Recipient.user("bob"));
      bob.enqueue("one").get();
      bob.enqueue("gr\u00f6\u00dfe").get();
    }
  }

  private static Imroute start(String url, Storage storage) {
    return Imroute.builder().url(url).client("ann/phone").syncFrom(0).storage(storage).start();
  }
}
