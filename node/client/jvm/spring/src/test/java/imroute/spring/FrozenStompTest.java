package imroute.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertIterableEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.messaging.MessageHeaders;

/**
 * Compares the starter with what the releases 0.7.0 to 0.10.0 send in {@link StompStory}. If a test
 * fails, an app cannot be upgraded one instance at a time: change the code, never the sample.
 */
final class FrozenStompTest {
  private final List<String> sample =
      Files.readAllLines(Path.of("../../../../testdata/formats/7/stomp-frames.txt"));

  /** Takes the place of the instance b. Its own requests get no answer. */
  private static final class Receiver implements StompRouter.Host {
    final StompRouter router = new StompRouter(this);
    final List<StompCodec.Copy> copies = new ArrayList<>();
    final List<StompGapEvent> gaps = new ArrayList<>();

    void read(List<String> lines) throws IOException {
      for (String line : lines) {
        String[] words = line.split(" ");
        if (words[0].equals("a")) {
          for (byte[] bytes : router.receive("a", HexFormat.of().parseHex(words[1])).messages()) {
            copies.add(StompCodec.decode(bytes, 0));
          }
        }
      }
    }

    @Override
    public long now() {
      return 0;
    }

    @Override
    public CompletableFuture<byte[]> request(String instance, byte[] packet) {
      return new CompletableFuture<>();
    }

    @Override
    public void report(StompGapEvent gap) {
      gaps.add(gap);
    }
  }

  FrozenStompTest() throws IOException {}

  @Test
  void readsTheMessages() throws IOException {
    Receiver b = new Receiver();
    b.read(sample);
    assertEquals(StompStory.HEADERS.size() + 1, b.copies.size());
    for (Map.Entry<String, Object> header : StompStory.HEADERS) {
      StompCodec.Copy copy = b.copies.remove(0);
      assertFalse(copy.forUser());
      assertArrayEquals(StompStory.BINARY_BODY, copy.message().getPayload());
      assertEquals(header.getValue(), copy.message().getHeaders().get(header.getKey()));
    }
    StompCodec.Copy inPieces = b.copies.get(0);
    assertTrue(inPieces.forUser());
    assertEquals(StompStory.LONG_BODY, new String(inPieces.message().getPayload(), UTF_8));
  }

  @Test
  void readsTheKeysTheGapAndTheSignOff() throws IOException {
    Receiver b = new Receiver();
    int last = sample.size() - 1;
    b.read(sample.subList(0, last));
    assertEquals(Set.of("", "uzoë", "s2:s1/zoë", "s2:s2", "leve", "*"), b.router.allKeys());
    assertEquals(List.of("a"), b.gaps.stream().map(StompGapEvent::instance).toList());
    assertEquals(1, b.router.otherInstances());
    b.read(List.of(sample.get(last)));
    assertEquals(0, b.router.otherInstances());
  }

  /** The release reads the bytes that it writes itself. */
  @Test
  void writesTheSameRequestsAndAnswers() throws IOException {
    assertIterableEquals(sample, StompStory.transcript());
  }

  @Test
  void readsAndWritesTheAdditionsOfRelease8() throws IOException {
    List<String> lines =
        Files.readAllLines(Path.of("../../../../testdata/formats/8/stomp/additions.txt"));
    StompDirectory directory = new StompDirectory();
    lines.subList(0, 2).forEach(key -> directory.add("a", key));
    assertEquals(
        List.of(new StompKeys.Subscription("s1", "sub-0", "/topic/news")),
        directory.subscriptionsOf(new StompDirectory.Session("a", "s1")));
    assertEquals(lines.get(1), StompKeys.subscription("s1", "sub-0", "/topic/news"));

    byte[] timed = HexFormat.of().parseHex(lines.get(2));
    MessageHeaders headers = StompCodec.decode(timed, 200).message().getHeaders();
    assertEquals(new StompCodec.Published(1034), headers.get(StompCodec.Published.HEADER));
    byte[] plain = StompCodec.encode(false, new byte[] {7}, new MessageHeaders(null));
    assertArrayEquals(timed, StompCodec.withTime(plain, 1234));
  }

  @Test
  void looksForInstancesUnderTheSameUser() {
    assertEquals("%stomp", StompConnection.USER_SUFFIX);
  }
}
