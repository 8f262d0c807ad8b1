package imroute.driver;

import static imroute.driver.Driver.atOnce;
import static imroute.driver.Driver.empty;
import static java.util.Objects.requireNonNull;

import imroute.client.Change;
import imroute.client.Imroute;
import imroute.client.ImrouteException;
import imroute.client.Listener;
import imroute.client.Message;
import imroute.client.MessageStream;
import imroute.client.MessageThread;
import imroute.client.Recipient;
import imroute.client.Revision;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** A client of the profiles core and inbox. */
final class ClientActor implements Driver.Actor, Listener {
  private final Command connect;
  private final Imroute client;
  private volatile @Nullable MessageStream stream;
  private @Nullable MessageThread thread;

  ClientActor(Command connect) {
    this.connect = connect;
    Imroute.Builder builder =
        Imroute.builder()
            .urls(connect.texts("urls"))
            .client(connect.text("client"))
            .timeoutMillis(Driver.TIMEOUT_MILLIS)
            .listener(this);
    List<String> tokens = connect.texts("tokens");
    AtomicInteger asked = new AtomicInteger();
    if (!tokens.isEmpty()) {
      builder.token(() -> tokens.get(Math.min(asked.getAndIncrement(), tokens.size() - 1)));
    }
    if (connect.flag("fromNow")) {
      builder.syncFromNow().revisions();
    } else if (connect.flag("sync")) {
      builder.syncFrom(connect.number("since")).revisions();
    }
    if (connect.flag("returnIfFree")) {
      builder.returnIfFree();
    }
    if (connect.flag("resume")) {
      builder.resume();
    }
    client = builder.start();
  }

  @Override
  public CompletableFuture<Map<String, Object>> run(Command command) {
    String text = command.text("text");
    return switch (command.text("do")) {
      case "connect" -> empty(client.connected());
      case "close" -> atOnce(client::shutdown).thenCompose(none -> empty(client.ended()));
      case "stream" -> client.stream(command.recipient()).thenApply(this::opened);
      case "write" -> atOnce(() -> requireNonNull(stream).write(text));
      case "end" -> empty(requireNonNull(stream).end());
      case "inbox" -> atOnce(this::observeInbox);
      case "thread" -> atOnce(() -> observeThread(command.recipient()));
      case "loadMore" -> atOnce(requireNonNull(thread)::loadMore);
      case "enqueue" -> empty(requireNonNull(thread).enqueue(text));
      default -> Calls.run(client, command);
    };
  }

  private Map<String, Object> opened(MessageStream opened) {
    stream = opened;
    return Map.of("seq", Reports.number(opened.getSeq()));
  }

  private void observeInbox() {
    client.inbox().observe(Runnable::run, state -> connect.report("inbox", Reports.inbox(state)));
  }

  private void observeThread(Recipient with) {
    thread = client.inbox().thread(with);
    thread.observe(Runnable::run, state -> connect.report("thread", Reports.thread(state)));
  }

  private static String name(Enum<?> kind) {
    return kind.name().toLowerCase(Locale.ROOT);
  }

  @Override
  public void onMessage(Message message) {
    connect.report("message", Reports.message(message));
  }

  @Override
  public void onChange(Change change) {
    if (change.getKind() == Change.Kind.READ || change.getKind() == Change.Kind.RECALLED) {
      connect.report(
          "change",
          Map.of(
              "kind", name(change.getKind()),
              "from", change.getFrom(),
              "seq", Reports.number(change.getSeq())));
    }
  }

  @Override
  public void onRevision(Revision revision) {
    connect.report(
        "revision",
        Map.of(
            "kind", name(revision.getKind()),
            "seq", Reports.number(revision.getSeq()),
            "text", revision.getText(),
            "key", revision.getKey(),
            "count", revision.getCount()));
  }

  @Override
  public void onResume(boolean gap) {
    connect.report("resume", Map.of("gap", gap));
  }

  @Override
  public void onReset() {
    connect.report("reset", Map.of());
  }

  @Override
  public void onLeft(Recipient group) {
    connect.report("left", Map.of("group", group.getName()));
  }

  @Override
  public void onEnded(ImrouteException reason) {
    if (client.getEpoch() != 0) {
      connect.report("ended", Map.of("reason", Driver.reason(reason)));
    }
  }
}
