import imroute.client.Imroute;
import imroute.client.MessageThread;
import imroute.client.Recipient;
import imroute.client.Storage;
import java.io.File;

/**
 * Writes a sample of the JVM SDK's storage: a position, a thread that was open in the middle, a
 * refused message and two pending ones. Run it with a release's SDK, against a new node with --dev
 * where the group "board" is private:
 *
 * <pre>java -cp JARS FreezeStorage.java ws://127.0.0.1:7902 FORMAT/jvm-RELEASE</pre>
 */
final class FreezeStorage {
  public static void main(String[] args) throws Exception {
    try (Imroute bob = Imroute.builder().url(args[0]).client("bob").start()) {
      for (int i = 1; i <= 100; i++) {
        bob.store(Recipient.user("ann"), "m" + i).get();
      }
    }
    Storage storage = Storage.inFolder(new File(args[1]));
    try (Imroute ann = start(args[0], storage)) {
      ann.inbox().thread(Recipient.group("board")).enqueue("refused").get();
      awaitText(storage, "\"code\":");
      MessageThread bob = ann.inbox().thread(Recipient.user("bob"));
      bob.openAt(40);
      bob.observe(Runnable::run, state -> {});
      awaitText(storage, "more_newer");
    }
    try (Imroute offline = start(args[0] + "/nowhere", storage)) {
      MessageThread bob = offline.inbox().thread(Recipient.user("bob"));
      bob.enqueue("one").get();
      bob.enqueue("gr\u00f6\u00dfe").get();
    }
  }

  private static Imroute start(String url, Storage storage) {
    Imroute.Builder builder = Imroute.builder().url(url).client("ann/phone").syncFrom(0);
    return builder.listener(message -> {}).storage(storage).saveViews().start();
  }

  private static void awaitText(Storage storage, String text) throws Exception {
    while (!storage.load().toString().contains(text)) {
      Thread.sleep(100);
    }
  }
}
