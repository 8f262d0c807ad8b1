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
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** A client of the profiles core and inbox. */
final class ClientActor implements Driver.Actor, Listener {
  private static final Map<String, Map<String, String>> STORAGES = new HashMap<>();

  private final Command connect;
  private final Imroute client;
  private volatile @Nullable MessageStream stream;
  private final Map<Recipient, ThreadScreen> screens = new HashMap<>();
  private @Nullable ThreadScreen lastScreen;
  private @Nullable MemoryStorage storage;

  ClientActor(Command connect) {
    this.connect = connect;
    Imroute.Builder builder =
        Imroute.builder().urls(connect.texts("urls")).client(connect.text("client"));
    if (connect.flag("app")) {
      setUpApp(builder);
    } else {
      builder.timeoutMillis(Driver.TIMEOUT_MILLIS).listener(this);
    }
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
    client = builder.start();
    if (connect.flag("app")) { // it may have no listener
      var unused = client.ended().thenAccept(this::reportEnd);
    }
  }

  private void setUpApp(Imroute.Builder builder) {
    if (!connect.text("storage").isEmpty()) {
      // A storage is for one client at a time, so each tab has its own.
      String name = connect.text("storage") + (connect.flag("tab") ? connect.text("client") : "");
      Map<String, String> values = STORAGES.computeIfAbsent(name, key -> new ConcurrentHashMap<>());
      if (connect.flag("damaged")) {
        values.replaceAll((key, value) ->
            key.startsWith("view-") ? value.substring(0, value.length() / 2) : value);
      }
      storage = new MemoryStorage(values);
      builder.storage(storage);
    }
    if (connect.flag("saveViews")) {
      builder.saveViews();
    }
    if (connect.flag("newestFirst")) {
      builder.newestFirst();
    }
    if (connect.flag("listener")) {
      builder.listener(this).revisions();
    }
    if (connect.number("restAfterMs") != 0) {
      builder.restAfterMillis(connect.number("restAfterMs"));
    }
  }

  @Override
  public CompletableFuture<Map<String, Object>> run(Command command) {
    String text = command.text("text");
    return switch (command.text("do")) {
      case "connect" -> connect.flag("app") ? atOnce(() -> {}) : empty(client.connected());
      case "close" -> atOnce(client::shutdown).thenCompose(none -> empty(client.ended()));
      case "stream" -> client.stream(command.recipient()).thenApply(this::opened);
      case "write" -> atOnce(() -> requireNonNull(stream).write(text));
      case "end" -> empty(requireNonNull(stream).end());
      case "inbox" -> atOnce(() -> observeInbox(command));
      case "thread", "closeThread", "loadMore", "loadOlder", "loadNewer" ->
          screen(command).run(command);
      case "enqueue", "cancel", "retry", "read" -> screen(command).run(command);
      case "background" -> atOnce(() -> client.setInBackground(command.flag("on")));
      case "checkNow" -> atOnce(client::checkNow);
      case "erase" -> empty(client.eraseSaved());
      case "saved" ->
          CompletableFuture.completedFuture(
              Map.of("values", List.copyOf(requireNonNull(storage).load().values())));
      case "kill" -> atOnce(this::kill);
      default -> Calls.run(client, command);
    };
  }

  private Map<String, Object> opened(MessageStream opened) {
    stream = opened;
    return Map.of("seq", Reports.number(opened.getSeq()));
  }

  private void observeInbox(Command command) {
    client
        .inbox()
        .observe(Runnable::run, state -> connect.report("inbox", Reports.inbox(command, state)));
    client
        .inbox()
        .observeUnsent(
            Runnable::run, all -> connect.report("unsent", Reports.unsent(command, all)));
  }

  private ThreadScreen screen(Command command) {
    if (!command.text("to").isEmpty()) {
      MessageThread thread = client.inbox().thread(command.recipient());
      lastScreen =
          screens.computeIfAbsent(thread.getConversation(), with -> new ThreadScreen(thread));
    }
    return requireNonNull(lastScreen);
  }

  private void kill() {
    if (storage != null) {
      storage.detach();
    }
    client.shutdown();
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
    if (client.getEpoch() != 0 && !connect.flag("app")) {
      reportEnd(reason);
    }
  }

  private void reportEnd(ImrouteException reason) {
    connect.report("ended", Map.of("reason", Driver.reason(reason)));
  }
}
