package imroute.driver;

import static imroute.driver.Driver.empty;

import imroute.client.Ack;
import imroute.client.Conversation;
import imroute.client.Endpoint;
import imroute.client.Message;
import imroute.client.Presence;
import imroute.client.Recipient;
import imroute.client.SendOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** The commands that clients and held ids share. */
final class Calls {
  private Calls() {}

  static CompletableFuture<Map<String, Object>> run(Endpoint id, Command command) {
    Recipient to = command.recipient();
    String name = command.text("to");
    String text = command.text("text");
    long seq = command.number("seq");
    boolean keep = command.flag("keep");
    return switch (command.text("do")) {
      case "send" ->
          id.send(to, text, options(command))
              .thenApply(result ->
                  Map.of(
                      "reason", result.getCode().getReason(),
                      "seq", Reports.number(result.getSeq())));
      case "request" -> id.request(to, text).thenApply(answer -> Map.of("text", answer.getText()));
      case "serve" -> empty(id.serve(name, request -> serve(command, request)));
      case "join" -> empty(keep ? id.joinPersistently(name) : id.join(name));
      case "leave" -> empty(keep ? id.leavePersistently(name) : id.leave(name));
      case "watch" -> empty(id.watch(List.of(name), state -> presence(command, state)));
      case "history" ->
          id.history(to, command.number("before"), (int) command.number("limit"))
              .thenApply(page -> Map.of("messages", command.listed(page, Reports::message)));
      case "list" ->
          (name.isEmpty() ? pages(id, 0, (int) command.number("limit")) : one(id, to))
              .thenApply(rows -> command.listed(rows, Reports::conversation))
              .thenApply(rows -> Map.of("conversations", rows));
      case "unread" -> id.unread().thenApply(count -> Map.of("count", count));
      case "markRead" -> empty(id.markRead(to, seq));
      case "recall" -> empty(id.recall(to, seq));
      case "edit" -> empty(id.edit(to, seq, text));
      case "react" -> empty(id.react(to, seq, command.text("key")));
      case "unreact" -> empty(id.unreact(to, seq, command.text("key")));
      case "mute" -> empty(id.setMuted(to, command.flag("on")));
      case "block" -> empty(id.block(name));
      default -> throw new IllegalArgumentException("unknown command " + command.text("do"));
    };
  }

  private static SendOptions options(Command command) {
    SendOptions options = command.flag("keep") ? SendOptions.stored() : SendOptions.live();
    if (!command.text("ack").isEmpty()) {
      options = options.ack(Ack.valueOf(command.text("ack").toUpperCase(Locale.ROOT)));
    }
    if (!command.text("key").isEmpty()) {
      options = options.key(command.text("key"));
    }
    long timeout = command.number("timeoutMs");
    return timeout == 0 ? options : options.timeoutMillis(timeout);
  }

  private static void serve(Command command, Message request) {
    command.report("request", Map.of("text", request.getText()));
    request.reply("re: " + request.getText());
  }

  private static void presence(Command command, Presence state) {
    command.report("presence", Map.of("client", state.getClient(), "online", state.isOnline()));
  }

  private static CompletableFuture<List<Conversation>> one(Endpoint id, Recipient with) {
    return id.conversation(with).thenApply(row -> row == null ? List.of() : List.of(row));
  }

  private static CompletableFuture<List<Conversation>> pages(Endpoint id, long before, int limit) {
    return id.conversations(before, limit)
        .thenCompose(page -> {
          List<Conversation> rows = new ArrayList<>(page.getConversations());
          if (page.getNext() == 0) {
            return CompletableFuture.completedFuture(rows);
          }
          return pages(id, page.getNext(), limit)
              .thenApply(later -> {
                rows.addAll(later);
                return rows;
              });
        });
  }
}
