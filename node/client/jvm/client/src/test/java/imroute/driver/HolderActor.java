package imroute.driver;

import static imroute.driver.Driver.atOnce;
import static imroute.driver.Driver.empty;
import static java.util.Objects.requireNonNull;

import com.google.gson.JsonObject;
import imroute.client.Held;
import imroute.client.HoldOptions;
import imroute.client.Holder;
import imroute.client.IdKind;
import imroute.client.Listener;
import imroute.client.Message;
import imroute.client.TokenSigner;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;

/** A holder of the profile holder. */
final class HolderActor implements Driver.Actor {
  private final Command connect;
  private final Holder holder;
  private final Map<String, Held> ids = new ConcurrentHashMap<>();
  private final Map<String, Semaphore> resumes = new ConcurrentHashMap<>();

  HolderActor(Command connect) {
    this.connect = connect;
    TokenSigner signer = signer(connect);
    Holder.Builder builder =
        Holder.builder()
            .urls(connect.texts("urls"))
            .name(connect.text("client"))
            .token(() -> signer.connectionToken(connect.text("client")))
            .tokens(id -> signer.token(id.split("/", 2)[0]))
            .timeoutMillis(Driver.TIMEOUT_MILLIS);
    holder = (connect.flag("fenced") ? builder.fenced() : builder).start();
  }

  private static TokenSigner signer(Command connect) {
    TokenSigner signer = TokenSigner.of(connect.text("secret"));
    JsonObject fields = connect.fields().getAsJsonObject("claims");
    Command claims = new Command(fields == null ? new JsonObject() : fields);
    for (String name : claims.fields().keySet()) {
      boolean isList = claims.fields().get(name).isJsonArray();
      signer =
          isList ? signer.allow(name, claims.texts(name)) : signer.claim(name, claims.text(name));
    }
    return signer;
  }

  @Override
  public CompletableFuture<Map<String, Object>> run(Command command) {
    String as = command.text("as");
    return switch (command.text("do")) {
      case "connect" -> empty(holder.connected());
      case "close" -> atOnce(holder::shutdown).thenCompose(none -> empty(holder.ended()));
      case "hold" -> empty(track(holder.hold(as, options(command), handler(as))).connected());
      case "release" -> empty(requireNonNull(ids.get(as)).release());
      case "resume" -> atOnce(resume(as)::release);
      case "declare" -> empty(holder.declare(kind(command)));
      default -> Calls.run(requireNonNull(ids.get(as)), command);
    };
  }

  private IdKind kind(Command command) {
    IdKind kind = IdKind.of(command.text("to"), this::open);
    return command.flag("public") ? kind.asPublic() : kind;
  }

  private static HoldOptions options(Command command) {
    HoldOptions options = HoldOptions.defaults();
    options = command.flag("ifFree") ? options.ifFree() : options;
    options = command.flag("public") ? options.asPublic() : options;
    return command.flag("sync") ? options.syncFrom(0) : options;
  }

  private Semaphore resume(String id) {
    return resumes.computeIfAbsent(id, any -> new Semaphore(0));
  }

  private Held track(Held held) {
    ids.put(held.getId(), held);
    held.ended()
        .thenAccept(why -> {
          if (held.getEpoch() != 0) {
            connect.report("lost", Map.of("as", held.getId(), "reason", Driver.reason(why)));
          }
        });
    return held;
  }

  private Listener open(Held held) {
    connect.report("opened", Map.of("as", held.getId()));
    if (held.getId().endsWith("-broken")) {
      throw new IllegalStateException("the scenario wants this id to fail");
    }
    return handler(track(held).getId());
  }

  private Listener handler(String id) {
    return new Listener() {
      @Override
      public void onMessage(Message message) throws InterruptedException {
        connect.report("message", Driver.with(Reports.message(message), Map.of("as", id)));
        switch (message.getText()) {
          case "ask" -> message.reply("re: ask");
          case "wait" -> resume(id).acquire();
          case "throw" ->
              throw new IllegalStateException("the scenario wants this handler to fail");
          default -> {}
        }
      }

      @Override
      public void onResume(boolean gap) {
        connect.report("resume", Map.of("as", id, "gap", gap));
      }

      @Override
      public void onFinish() {
        connect.report("finish", Map.of("as", id));
      }
    };
  }
}
