package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What follows from the answers of a token source, and what a further login asks for. */
final class LoginTest {
  private static final ImrouteException SIGNED_OUT =
      ImrouteException.of(Code.FORBIDDEN, "signed out");

  private final FakeNode node = new FakeNode();

  LoginTest() throws IOException {}

  @AfterEach
  void close() {
    node.close();
  }

  private Imroute.Builder builder() {
    return Imroute.builder().url(node.url()).client("ann").listener(message -> {});
  }

  @Test
  @SuppressWarnings("NullAway")
  void emptyTokensNeverEndAClient() throws Exception {
    node.needsToken = true;
    AtomicInteger asked = new AtomicInteger();
    TokenSource source =
        () -> asked.incrementAndGet() > 20 ? "eyJ" : asked.get() % 2 == 0 ? null : " ";
    try (Imroute client = builder().token(source).start()) {
      CompletableFuture<?> connected = client.connected();
      Await.until(
          "the login",
          () -> {
            client.checkNow(); // skips the pauses
            return connected.isDone();
          });
      Await.result(connected);
    }
  }

  @Test
  void aNodeInDevelopmentModeTakesAnEmptyToken() throws Exception {
    try (Imroute client = builder().token(() -> "").start()) {
      Await.result(client.connected());
    }
  }

  @Test
  void aTokenThatFitsNoFrameEndsOnlyItsOwnId() throws Exception {
    IdTokens tokens = id -> id.equals("bob") ? "x".repeat(40_000) : "eyJ";
    try (Holder holder = Holder.builder().url(node.url()).tokens(tokens).start()) {
      Held bob = holder.hold("bob", message -> {});
      assertEquals(Code.PROTOCOL_ERROR, Await.result(bob.ended()).getCode());
      Await.result(holder.hold("ann", message -> {}).connected());
    }
  }

  @Test
  void aFieldThatFitsNoFrameFailsOnlyItsOwnCall() throws Exception {
    try (Imroute client = builder().start()) {
      FakeNode.Peer peer = node.accept();
      assertEquals(Code.BAD_REQUEST, Await.failure(client.join("x".repeat(9000))).getCode());
      Recipient nobody = Recipient.client("x".repeat(256));
      assertEquals(Code.BAD_REQUEST, Await.failure(client.send(nobody, "lost")).getCode());
      client.send(Recipient.client("bob"), "next");
      assertEquals("next", peer.read("send").getString("payload"));
    }
  }

  @Test
  void aServerWithoutTheBinaryFormIsExplained() throws Exception {
    node.subprotocol = "imroute.v1.json";
    try (Imroute client = builder().start()) {
      Await.until(
          "the explanation",
          () ->
              String.valueOf(client.getLastError())
                  .contains("did not confirm the subprotocol imroute.v1.binary"));
    }
  }

  @Test
  void aLogoutEndsAClient() throws Exception {
    CompletableFuture<String> token = CompletableFuture.failedFuture(SIGNED_OUT);
    try (Imroute client = builder().token(token::get).start()) {
      assertEquals(Code.FORBIDDEN, Await.result(client.ended()).getCode());
    }
  }

  @Test
  void aLogoutEndsOnlyItsOwnId() throws Exception {
    IdTokens tokens =
        id -> {
          if (id.equals("bob")) {
            throw SIGNED_OUT;
          }
          return "eyJ";
        };
    try (Holder holder = Holder.builder().url(node.url()).tokens(tokens).start()) {
      assertEquals(
          Code.FORBIDDEN, Await.result(holder.hold("bob", message -> {}).ended()).getCode());
      Await.result(holder.hold("ann", message -> {}).connected());
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aReturnSparesANewerLoginUnlessThatIsTurnedOff(boolean spares) throws Exception {
    try (Imroute client = (spares ? builder() : builder().returnIfFree(false)).start()) {
      Await.result(client.connected());
      node.accept().cut();
      assertEquals(spares, node.accept().read("login").has("if_free"));
    }
  }

  @Test
  void aClientThatHasSyncedWithAnEmptyStoreSkipsNothingLater(@TempDir File folder)
      throws Exception {
    Storage storage = Storage.inFolder(folder);
    try (Imroute client = builder().storage(storage).start()) {
      FakeNode.Peer first = node.accept();
      assertTrue(first.read("sync").has("from_now"));
      first.cut();
      assertAsksForEverything(node.accept().read("sync"));
      Await.result(client.connected());
      awaitSavedPosition(folder);
    }
    try (Imroute restarted = builder().storage(storage).start()) {
      assertAsksForEverything(node.accept().read("sync"));
      Await.result(restarted.connected());
    }
  }

  @Test
  void aRestartContinuesASyncFromNowThatGotNoResult(@TempDir File folder) throws Exception {
    Storage storage = Storage.inFolder(folder);
    node.answersSync = false;
    node.firstStored = 8;
    try (Imroute client = builder().storage(storage).start()) {
      assertTrue(node.accept().read("sync").has("from_now"));
      Await.result(client.connected());
      awaitSavedPosition(folder);
    }
    node.firstStored = 20;
    try (Imroute restarted = builder().storage(storage).start()) {
      assertEquals(7, node.accept().read("sync").getLong("at"));
      Await.result(restarted.connected());
    }
  }

  private static void awaitSavedPosition(File folder) throws Exception {
    Await.until(
        "the saved position",
        () ->
            Objects.requireNonNull(folder.list((dir, name) -> name.startsWith(Records.POSITION)))
                    .length
                > 0);
  }

  private static void assertAsksForEverything(Frame sync) {
    assertEquals(1, sync.getLong("after"));
    assertFalse(sync.has("from_now") || sync.has("limit"));
  }

  @Test
  void onlyTheFirstSyncOfANewDeviceContinuesWithALimit() throws Exception {
    node.answersSync = false;
    try (Imroute client = builder().syncFrom(0).start()) {
      FakeNode.Peer first = node.accept();
      assertFalse(first.read("sync").has("limit"));
      first.write("{'type':'deliver','seq':'1','at':'7'}");
      first.cut();

      FakeNode.Peer second = node.accept();
      Frame continued = second.read("sync");
      assertEquals(7, continued.getLong("at"));
      assertEquals(100, continued.getInt("limit"));
      second.write(FakeNode.result(continued, Code.OK).putLong("at", 9));
      second.cut();

      Frame later = node.accept().read("sync");
      assertEquals(9, later.getLong("at"));
      assertFalse(later.has("limit"));
      assertTrue(client.getEpoch() > 2);
    }
  }
}
