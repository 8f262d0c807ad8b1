package imroute.driver;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import imroute.client.Recipient;
import java.math.BigInteger;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/** One line of the runner. An absent field is empty. */
record Command(JsonObject fields, Map<String, Integer> eventCounts) {
  Command(JsonObject fields) {
    this(fields, new ConcurrentHashMap<>());
  }

  /** Returns the copy of a repeated command that has this number. */
  Command numbered(int number) {
    JsonObject copy = fields.deepCopy();
    for (String name : List.of("to", "as")) {
      copy.addProperty(name, text(name).replace("#", Integer.toString(number)));
    }
    return new Command(copy, eventCounts);
  }

  /** Returns the descriptions of some items, or only their number if the command is brief. */
  <T> Object listed(List<T> items, Function<T, Map<String, Object>> describe) {
    return flag("brief") ? items.size() : items.stream().map(describe).toList();
  }

  String text(String name) {
    return fields.has(name) ? fields.get(name).getAsString() : "";
  }

  long number(String name) {
    return fields.has(name) ? new BigInteger(text(name)).longValue() : 0;
  }

  boolean flag(String name) {
    return text(name).equals("true");
  }

  List<String> texts(String name) {
    JsonElement value = fields.get(name);
    if (value == null || !value.isJsonArray()) {
      return List.of();
    }
    return value.getAsJsonArray().asList().stream().map(JsonElement::getAsString).toList();
  }

  Recipient recipient() {
    String to = text("to");
    return switch (text("kind")) {
      case "user" -> Recipient.user(to);
      case "group" -> Recipient.group(to);
      case "service" -> Recipient.service(to);
      case "prefix" -> Recipient.prefix(to);
      case "all" -> Recipient.all();
      case "others" -> Recipient.others();
      default -> Recipient.client(to);
    };
  }

  /** Reports an event of the client that this command is for. */
  void report(String event, Map<String, Object> more) {
    if (eventCounts.merge(event, 1, Integer::sum) % Math.max(1, number("every")) == 0) {
      Driver.print(Driver.with(more, Map.of("who", text("who"), "event", event)));
    }
  }
}
