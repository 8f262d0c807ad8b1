package imroute.client;

import static imroute.client.Recipient.group;
import static imroute.client.Recipient.user;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The jobs of a kind, against a real node. A test in Go starts it. */
final class JobsIT {
  private static final AtomicInteger TESTS = new AtomicInteger();

  private final String prefix = "job" + TESTS.incrementAndGet() + "-";
  private final Recipient worker = user(prefix + "1");
  private final Holder holder = startHolder();
  private final Held shop = holder.hold("shop-" + prefix, message -> {});
  private final BlockingQueue<Message> begun = new LinkedBlockingQueue<>();

  JobsIT() throws IOException {}

  private static Holder startHolder() throws IOException {
    String keys = Files.readString(Path.of(System.getProperty("imroute.key-file")));
    return Holder.builder()
        .url(System.getProperty("imroute.urls"))
        .tokens(TokenSigner.of(keys).allow("declare", List.of("kind:*")))
        .timeoutMillis(Await.MILLIS)
        .fenced()
        .start();
  }

  @AfterEach
  void close() {
    holder.close();
  }

  private IdKind kindOf(Listener listener) {
    return IdKind.of(prefix + "*", id -> listener);
  }

  private Message expect(String text, int attempt) throws InterruptedException {
    Message job = Await.next(begun);
    assertEquals(text + " " + attempt, job.getText() + " " + job.getAttempt());
    return job;
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aJobIsRetriedWithoutLimitAndLaterOnesWait(boolean sync) throws Exception {
    IdKind kind =
        kindOf(job -> {
          begun.add(job);
          if (job.getText().equals("charge") && job.getAttempt() < 12) {
            throw new RetryAfterException(1, "the bank is down");
          }
        });
    Await.result(holder.declare(sync ? kind.sync() : kind));
    Result stored = Await.result(shop.store(worker, "charge"));
    assertEquals(0, stored.getSeq());
    assertNotEquals(0, stored.getAt());
    Await.result(shop.store(worker, "refund"));
    for (int attempt = 1; attempt <= 12; attempt++) {
      expect("charge", attempt);
    }
    assertEquals(0, expect("refund", 1).getSeq());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aListenerDecidesAboutItsJobAndKeepsItsId(boolean async) throws Exception {
    BlockingQueue<Long> times = new LinkedBlockingQueue<>();
    Consumer<Message> decide =
        job -> {
          times.add(Loop.now());
          begun.add(job);
          if (job.getText().equals("limited") && job.getAttempt() == 1) {
            throw new RetryAfterException(1500, "too many calls");
          }
          if (job.getText().equals("hopeless")) {
            throw new IllegalStateException(new PermanentException("no such order"));
          }
        };
    AsyncListener later = job -> CompletableFuture.runAsync(() -> decide.accept(job));
    Listener listener = async ? later : decide::accept;
    AtomicInteger opened = new AtomicInteger();
    IdKind.Opener opener =
        id -> {
          opened.incrementAndGet();
          return listener;
        };
    Await.result(holder.declare(IdKind.of(prefix + "*", opener)));
    for (String text : List.of("limited", "hopeless", "last")) {
      Await.result(shop.store(worker, text));
    }
    expect("limited", 1);
    expect("limited", 2);
    long failedAt = Await.next(times);
    assertTrue(Await.next(times) - failedAt > 1400);
    expect("hopeless", 1);
    expect("last", 1);
    assertEquals(1, opened.get());
  }

  @Test
  void aScheduledJobHasItsKeyAndDueTime() throws Exception {
    Await.result(holder.declare(kindOf(begun::add)));
    Await.result(shop.store(worker, "plain"));
    assertNull(expect("plain", 1).getScheduleKey());
    long due = System.currentTimeMillis() + 100;
    Await.result(shop.send(worker, "alarm", SendOptions.stored().schedule("watchdog", due)));
    Message alarm = expect("alarm", 1);
    assertEquals("watchdog", alarm.getScheduleKey());
    assertEquals(due, alarm.getDueMillis());
  }

  @Test
  void aGroupsMessageIsNoJobAndPassesOneThatFails() throws Exception {
    Recipient news = group("news-" + prefix);
    AtomicBoolean hasNews = new AtomicBoolean();
    CompletableFuture<Boolean> refused = new CompletableFuture<>();
    Listener listener =
        message -> {
          if (message.getGroup() != null || hasNews.get()) {
            hasNews.set(true);
            begun.add(message);
          } else {
            message.fail(1, "not yet");
            refused.complete(true);
          }
        };
    IdKind.Opener opener =
        id -> {
          Await.result(id.join("news-" + prefix));
          return listener;
        };
    Await.result(holder.declare(IdKind.of(prefix + "*", opener)));
    Await.result(shop.join("news-" + prefix));
    Await.result(shop.store(worker, "job"));
    Await.result(refused);
    Await.result(shop.store(news, "news"));
    expect("news", 0);
    assertEquals("job", Await.next(begun).getText());
  }

  @Test
  void aJobThatAMoveCutsUsesNoAttempt() throws Exception {
    AsyncListener endless =
        job -> {
          begun.add(job);
          return new CompletableFuture<>();
        };
    Holder first = startHolder();
    try {
      Await.result(first.declare(kindOf(endless).finishMillis(200)));
      Await.result(shop.store(worker, "long"));
      expect("long", 1);
    } finally {
      first.close(1000);
    }
    Await.result(holder.declare(kindOf(begun::add)));
    expect("long", 1);
  }
}
