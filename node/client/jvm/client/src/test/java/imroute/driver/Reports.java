package imroute.driver;

import imroute.client.Conversation;
import imroute.client.ImrouteException;
import imroute.client.InboxState;
import imroute.client.Message;
import imroute.client.Outgoing;
import imroute.client.Reaction;
import imroute.client.Recipient;
import imroute.client.ThreadState;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The SDK's values as the runner reads them. */
final class Reports {
  private Reports() {}

  static String number(long unsigned) {
    return Long.toUnsignedString(unsigned);
  }

  static Map<String, Object> message(Message message) {
    Map<String, Object> fields = new HashMap<>();
    fields.put("from", message.getFrom());
    fields.put("text", message.getText());
    fields.put("group", Objects.requireNonNullElse(message.getGroup(), ""));
    fields.put("seq", number(message.getSeq()));
    fields.put("at", number(message.getAt()));
    fields.put("replayed", message.isReplayed());
    fields.put("recalled", message.isRecalled());
    fields.put("edited", message.getEdited() != 0);
    fields.put("open", message.isOpen());
    fields.put("incomplete", message.isIncomplete());
    fields.put("reactions", message.getReactions().stream().map(Reports::reaction).toList());
    return fields;
  }

  private static Map<String, Object> reaction(Reaction reaction) {
    return Map.of("key", reaction.getKey(), "count", reaction.getCount(), "own", reaction.isOwn());
  }

  static Map<String, Object> conversation(Conversation row) {
    Message last = row.getLast();
    Map<String, Object> fields =
        Map.of(
            "to",
            row.getWith().getName(),
            "unread",
            row.getUnread(),
            "kind",
            row.getWith().getKind() == Recipient.Kind.GROUP ? "group" : "",
            "muted",
            row.isMuted(),
            "seq",
            number(row.getSeq()),
            "read",
            number(row.getRead()),
            "seen",
            number(row.getSeen()));
    return last == null ? fields : Driver.with(fields, Map.of("last", message(last)));
  }

  static Map<String, Object> inbox(Command command, InboxState state) {
    return Map.of(
        "loading", state.isLoading(),
        "stale", state.isStale(),
        "error", reason(state.getError()),
        "more", state.hasMore(),
        "conversations", command.listed(state.getConversations(), Reports::conversation),
        "unread", state.getUnread());
  }

  static Map<String, Object> unsent(Command command, List<Outgoing> messages) {
    return Map.of("messages", command.listed(messages, Reports::outgoing));
  }

  static Map<String, Object> thread(Command command, ThreadState state) {
    Conversation row = state.getConversation();
    return Map.of(
        "loading", state.isLoading(),
        "stale", state.isStale(),
        "error", reason(state.getError()),
        "more", state.hasMore(),
        "moreNewer", state.hasNewer(),
        "messages", command.listed(state.getMessages(), Reports::message),
        "outbox", command.listed(state.getOutbox(), Reports::outgoing),
        "unread", row == null ? 0 : row.getUnread(),
        "seen", number(row == null ? 0 : row.getSeen()));
  }

  private static Map<String, Object> outgoing(Outgoing entry) {
    return Map.of(
        "to",
        entry.getConversation().getName(),
        "text",
        entry.getText(),
        "status",
        entry.isFailed() ? "failed" : "pending",
        "waiting",
        reason(entry.getWaiting()));
  }

  private static String reason(@Nullable ImrouteException error) {
    return error == null ? "" : Driver.reason(error);
  }
}
