package imroute.driver;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonParser;
import imroute.client.ImrouteException;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Lets the runner of testdata/scenarios/README.md control the SDK. It uses only the public API. */
public final class Driver {
  static final long TIMEOUT_MILLIS = 60_000;

  private static final Gson JSON = new Gson();
  private static final PrintStream OUT =
      new PrintStream(new FileOutputStream(FileDescriptor.out), true, UTF_8);

  /** One client or holder. */
  interface Actor {
    CompletableFuture<Map<String, Object>> run(Command command);
  }

  private Driver() {}

  public static void main(String[] args) throws IOException {
    print(
        Map.of(
            "offers",
            List.of(
                "core",
                "inbox",
                "views",
                "if-free",
                "holder",
                "fenced",
                "kinds",
                "resume",
                "receipts",
                "bundles",
                "costs",
                "app",
                "tabs")));
    Map<String, Actor> actors = new HashMap<>();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      Command command = new Command(JsonParser.parseString(line).getAsJsonObject());
      CompletableFuture<Map<String, Object>> answer;
      try {
        Actor actor =
            actors.computeIfAbsent(
                command.text("who"),
                who ->
                    command.flag("holder") ? new HolderActor(command) : new ClientActor(command));
        answer = command.number("times") == 0 ? actor.run(command) : repeat(actor, command);
      } catch (RuntimeException e) {
        answer = CompletableFuture.failedFuture(e);
      }
      Map<String, Object> id = Map.of("id", command.number("id"));
      answer
          .exceptionally(error -> Map.of("error", reason(error)))
          .thenAccept(fields -> print(with(fields, id)));
    }
    System.exit(0);
  }

  private static CompletableFuture<Map<String, Object>> repeat(Actor actor, Command command) {
    CompletableFuture<?>[] calls = new CompletableFuture<?>[(int) command.number("times")];
    Arrays.setAll(calls, number -> actor.run(command.numbered(number)));
    return empty(CompletableFuture.allOf(calls));
  }

  static String reason(Throwable error) {
    Throwable cause = error instanceof CompletionException ? error.getCause() : error;
    return cause instanceof ImrouteException known
        ? known.getCode().getReason()
        : String.valueOf(cause);
  }

  static CompletableFuture<Map<String, Object>> empty(CompletableFuture<?> call) {
    return call.thenApply(ignored -> Map.of());
  }

  static CompletableFuture<Map<String, Object>> atOnce(Runnable action) {
    action.run();
    return CompletableFuture.completedFuture(Map.of());
  }

  static Map<String, Object> with(Map<String, Object> some, Map<String, Object> more) {
    Map<String, Object> all = new HashMap<>(some);
    all.putAll(more);
    return all;
  }

  static synchronized void print(Map<String, Object> line) {
    OUT.println(JSON.toJson(line));
  }
}
