package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Opens the storage that release 0.6.0 wrote with testdata/formats/FreezeStorage.java. */
final class FrozenStorageTest {
  private FakeNode node;
  private Imroute ann;

  @BeforeEach
  void start(@TempDir File folder) throws Exception {
    for (File file : new File("../../../../testdata/formats/6/jvm-storage").listFiles()) {
      Files.copy(file.toPath(), folder.toPath().resolve(file.getName()));
    }
    node = new FakeNode();
    Imroute.Builder builder = Imroute.builder().url(node.url()).client("ann/phone");
    builder.listener(message -> {});
    ann = builder.timeoutMillis(Await.MILLIS).storage(Storage.inFolder(folder)).start();
  }

  @AfterEach
  void close() {
    ann.close();
    node.close();
  }

  @Test
  void continuesAtThePosition() throws Exception {
    assertEquals(1798707916883001L, node.accept().read("sync").getLong("at"));
  }

  @Test
  void sendsThePendingMessagesUnderTheirKeys() throws Exception {
    List<Outgoing> pending = outbox(Recipient.user("bob"), 2);
    assertEquals("fc3e421a5ee50e3", pending.get(0).getKey());
    assertEquals("größe", pending.get(1).getText());
    assertEquals("one", node.accept().read("send").getString("payload"));
  }

  @Test
  void keepsTheRefusedMessage() throws Exception {
    Outgoing refused = outbox(Recipient.group("board"), 1).get(0);
    assertEquals("refused", refused.getText());
    assertTrue(refused.isFailed());
  }

  private List<Outgoing> outbox(Recipient to, int size) throws Exception {
    BlockingQueue<ThreadState> states = new LinkedBlockingQueue<>();
    ann.inbox().thread(to).observe(Runnable::run, states::add);
    return Await.next(states, s -> s.getOutbox().size() == size).getOutbox();
  }
}
