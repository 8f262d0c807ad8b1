package imroute.driver;

import static imroute.driver.Driver.atOnce;
import static imroute.driver.Driver.empty;

import imroute.client.MessageThread;
import imroute.client.Outgoing;
import imroute.client.Subscription;
import imroute.client.ThreadState;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The commands and events of one thread. */
final class ThreadScreen {
  private final MessageThread thread;
  private @Nullable Subscription subscription;

  /** The command whose observer may report. */
  private @Nullable Command opened;

  ThreadScreen(MessageThread thread) {
    this.thread = thread;
  }

  CompletableFuture<Map<String, Object>> run(Command command) {
    String text = command.text("text");
    return switch (command.text("do")) {
      case "thread" -> atOnce(() -> open(command));
      case "closeThread" -> atOnce(this::close);
      case "loadMore" -> atOnce(thread::loadMore);
      case "loadOlder" -> load(thread::loadMore);
      case "loadNewer" -> load(thread::loadNewer);
      case "read" -> empty(thread.markRead());
      case "retry" -> empty(keyOf(text).thenAccept(thread::retry));
      case "cancel" ->
          keyOf(text).thenCompose(thread::cancel).thenApply(sure -> Map.of("cancelled", sure));
      default -> empty(thread.enqueue(text));
    };
  }

  private synchronized void open(Command command) {
    close();
    if (command.number("seq") != 0) {
      thread.openAt(command.number("seq"));
    }
    opened = command;
    subscription = thread.observe(Runnable::run, state -> report(command, state));
  }

  private synchronized void close() {
    opened = null;
    if (subscription != null) {
      subscription.close();
    }
  }

  private synchronized void report(Command command, ThreadState state) {
    if (command == opened) {
      Map<String, Object> name = Map.of("to", command.text("to"), "kind", command.text("kind"));
      command.report("thread", Driver.with(Reports.thread(command, state), name));
    }
  }

  private CompletableFuture<Map<String, Object>> load(Runnable page) {
    page.run();
    return empty(await(state -> !state.isLoading() || state.isStale()));
  }

  private CompletableFuture<String> keyOf(String text) {
    return await(state -> true).thenApply(state -> keyOf(state, text));
  }

  private static String keyOf(ThreadState state, String text) {
    return state.getOutbox().stream()
        .filter(entry -> entry.getText().equals(text))
        .map(Outgoing::getKey)
        .findFirst()
        .orElse("");
  }

  /** A new observer sees the effects of all earlier calls. */
  private CompletableFuture<ThreadState> await(Predicate<ThreadState> wanted) {
    CompletableFuture<ThreadState> found = new CompletableFuture<>();
    Subscription observer =
        thread.observe(
            Runnable::run,
            state -> {
              if (wanted.test(state)) {
                found.complete(state);
              }
            });
    return found.whenComplete((state, error) -> observer.close());
  }
}
