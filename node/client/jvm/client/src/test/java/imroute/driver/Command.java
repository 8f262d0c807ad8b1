package imroute.driver;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import imroute.client.Recipient;
import java.math.BigInteger;
import java.util.List;
import java.util.Map;

/** One line of the runner. An absent field is empty. */
record Command(JsonObject fields) {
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
    Driver.print(Driver.with(more, Map.of("who", text("who"), "event", event)));
  }
}
