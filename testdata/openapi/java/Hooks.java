import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import org.openapitools.client.model.FriendsHookAnswer;
import org.openapitools.client.model.FriendsHookRequest;
import org.openapitools.client.model.HookRefusal;
import org.openapitools.client.model.JoinHookRequest;
import org.openapitools.client.model.LoginHookAnswer;
import org.openapitools.client.model.LoginHookRequest;
import org.openapitools.client.model.MessageHookAnswer;
import org.openapitools.client.model.MessageHookRequest;
import org.openapitools.client.model.WebhookEvent;
import org.openapitools.client.model.WebhookEvents;

/** Answers the webhooks with the generated types. */
final class Hooks implements AutoCloseable {
  private final ObjectMapper json;
  private final HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);

  Hooks(ObjectMapper json) throws IOException {
    this.json = json;
    serve("/onEvents", WebhookEvents.class, Hooks::onEvents);
    serve("/onLogin", LoginHookRequest.class, r -> r.getLogin().getUser().equals("eve") ? refusal("not eve") : new LoginHookAnswer());
    serve("/onFriends", FriendsHookRequest.class, r -> new FriendsHookAnswer().friends(List.of("friend-of-" + r.getFriendsOf().getUser())));
    serve("/onMessage", MessageHookRequest.class, Hooks::onMessage);
    serve("/onJoin", JoinHookRequest.class, r -> r.getJoin().getGroup().equals("staff") ? refusal("staff only") : null);
    server.start();
  }

  int port() {
    return server.getAddress().getPort();
  }

  @Override
  public void close() {
    server.stop(0);
  }

  /** Serves one webhook. Its function returns an answer, a refusal, or null for no content. */
  private <T> void serve(String path, Class<T> request, Function<T, Object> decide) {
    server.createContext(path, exchange -> {
      try (exchange) {
        Object answer = decide.apply(json.readValue(exchange.getRequestBody(), request));
        if (answer == null) {
          exchange.sendResponseHeaders(204, -1);
          return;
        }
        exchange.sendResponseHeaders(answer instanceof HookRefusal ? 403 : 200, 0);
        json.writeValue(exchange.getResponseBody(), answer);
      }
    });
  }

  private static Object onEvents(WebhookEvents batch) {
    for (WebhookEvent e : batch.getEvents()) {
      String subject = e.getChange() == null ? e.getClient() : e.getChange().getType();
      System.out.println("event " + e.getEvent() + " " + subject + (e.getText() == null ? "" : " " + e.getText()));
    }
    return null;
  }

  private static Object onMessage(MessageHookRequest r) {
    String text = r.getMessage().getPayload();
    if ("react".equals(r.getMessage().getChange())) {
      return refusal("no " + text);
    }
    return new MessageHookAnswer().payload(text.toUpperCase(Locale.ROOT));
  }

  private static HookRefusal refusal(String why) {
    return new HookRefusal().error(why);
  }
}
