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

  static List<Map<String, Object>> messages(List<Message> messages) {
    return messages.stream().map(Reports::message).toList();
  }

  private static Map<String, Object> reaction(Reaction reaction) {
    return Map.of("key", reaction.getKey(), "count", reaction.getCount(), "own", reaction.isOwn());
  }

  static List<Map<String, Object>> conversations(List<Conversation> rows) {
    return rows.stream().map(Reports::conversation).toList();
  }

  private static Map<String, Object> conversation(Conversation row) {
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

  static Map<String, Object> inbox(InboxState state) {
    return Map.of(
        "loading", state.isLoading(),
        "stale", state.isStale(),
        "error", reason(state.getError()),
        "more", state.hasMore(),
        "conversations", conversations(state.getConversations()),
        "unread", state.getUnread());
  }

  static Map<String, Object> unsent(List<Outgoing> messages) {
    return Map.of("messages", messages.stream().map(Reports::outgoing).toList());
  }

  static Map<String, Object> thread(ThreadState state) {
    Conversation row = state.getConversation();
    return Map.of(
        "loading", state.isLoading(),
        "stale", state.isStale(),
        "error", reason(state.getError()),
        "more", state.hasMore(),
        "moreNewer", state.hasNewer(),
        "messages", messages(state.getMessages()),
        "outbox", state.getOutbox().stream().map(Reports::outgoing).toList(),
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
