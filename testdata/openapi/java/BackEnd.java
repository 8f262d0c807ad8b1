import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.AppendRequest;
import org.openapitools.client.model.Change;
import org.openapitools.client.model.ClientTokenRequest;
import org.openapitools.client.model.ConversationKind;
import org.openapitools.client.model.DataRequest;
import org.openapitools.client.model.EditRequest;
import org.openapitools.client.model.GroupChange;
import org.openapitools.client.model.Reaction;
import org.openapitools.client.model.RecipientKind;
import org.openapitools.client.model.SendRequest;
import org.openapitools.client.model.StoredMessage;

/**
 * A back end that uses the client which OpenAPI Generator makes from openapi.yaml.
 * node/internal/test/e2e/openapitest generates it, compiles this program, and describes what it must do.
 */
final class BackEnd {
  private static final ConversationKind USER = ConversationKind.USER;
  private static final Map<String, String> DATA = Map.of("title", "Billing");
  private static final Set<String> NOT_JSON = Set.of("getBackup", "getMetrics", "getOpenapi");

  private final ApiClient client = new ApiClient();
  private final DefaultApi api;

  private BackEnd() {
    client.updateBaseUri(System.getenv("IMROUTE_URL"));
    client.setRequestInterceptor(request -> request.header("Authorization", "Bearer " + System.getenv("IMROUTE_KEY")));
    api = new DefaultApi(client);
  }

  public static void main(String[] args) throws Exception {
    BackEnd backEnd = new BackEnd();
    try (Hooks hooks = new Hooks(backEnd.client.getObjectMapper())) {
      System.out.println("127.0.0.1:" + hooks.port());
      backEnd.chat();
      backEnd.keepTheDataOfARoom();
      backEnd.keepTheDataOfAMessage();
      backEnd.leavePermissionsOpen();
      backEnd.readEverything();
      System.out.println("called");
      System.in.readAllBytes();
    }
  }

  private void chat() throws ApiException {
    String seq = api.sendMessage(message("bob", "It").open(true)).getSeq();
    api.appendToMessage("bot", USER, "bob", seq, new AppendRequest().offset(2L).payload(" is"), null);
    api.appendToMessage("bot", USER, "bob", seq, new AppendRequest().offset(5L).payload(" 41").end(true), null);
    api.editMessage("bot", USER, "bob", seq, new EditRequest().payload("It is 42"), null);
    api.addReaction("bob", USER, "bot", seq, "a/b c", null);
    StoredMessage stored = lastMessage("bob");
    expect(stored.getPayload(), "It is 42");
    expect(stored.getReactions(), List.of(new Reaction().key("a/b c").count(1L).own(true)));

    List<String> types = api.listChanges("0", null, new BigDecimal("0.5"), null).getChanges().stream().map(Change::getType).toList();
    expect(types.containsAll(List.of("edit", "pin")), true);
    try {
      api.sendMessage(new SendRequest().payload("to nobody"));
      throw new AssertionError("a message without a recipient was accepted");
    } catch (ApiException refused) {
      expect(refused.getCode(), 400);
    }
  }

  private void keepTheDataOfARoom() throws ApiException {
    api.changeGroup("billing", new GroupChange().data(DATA));
    api.changeGroup("billing", new GroupChange().announcements(true));
    expect(title(api.getGroup("billing", null).getData()), "Billing");
    api.changeGroup("billing", new GroupChange().data(null));
    expect(api.getGroup("billing", null).getData(), null);
  }

  private void keepTheDataOfAMessage() throws ApiException {
    // Neither a field that is not set nor null may touch the data, in a piece, an end or a stop.
    for (AppendRequest end : List.of(
        new AppendRequest().offset(2L).end(true), new AppendRequest().offset(2L).end(true).data(null),
        new AppendRequest().end(true), new AppendRequest().end(true).data(null))) {
      String seq = api.sendMessage(message("cat", "a").open(true).data(DATA)).getSeq();
      api.appendToMessage("bot", USER, "cat", seq, new AppendRequest().offset(1L).payload("b").data(null), null);
      api.appendToMessage("bot", USER, "cat", seq, end, null);
      expect(title(lastMessage("cat").getData()), "Billing");
    }
    api.setMessageData("bot", USER, "cat", lastMessage("cat").getSeq(), new DataRequest().data(null), null);
    expect(lastMessage("cat").getData(), null);
  }

  /** An empty list in a token would allow nothing. */
  private void leavePermissionsOpen() throws Exception {
    String token = api.createClientToken(new ClientTokenRequest().client("ann").addJoinItem("group:lobby")).getToken();
    String claims = new String(Base64.getUrlDecoder().decode(token.split("\\.")[1]), StandardCharsets.UTF_8);
    expect(List.of(claims.contains("\"join\""), claims.contains("\"send\""), claims.contains("\"watch\"")), List.of(true, false, false));
  }

  /** Decodes the answer of each query that needs no arguments. */
  private void readEverything() throws IllegalAccessException {
    int answers = 0;
    for (Method call : DefaultApi.class.getMethods()) {
      boolean query = call.getName().matches("(get|list)[A-Za-z]+(?<!WithHttpInfo)") && call.getDeclaringClass() == DefaultApi.class;
      if (!query || NOT_JSON.contains(call.getName()) || Arrays.asList(call.getParameterTypes()).contains(Map.class)) {
        continue;
      }
      try {
        Objects.requireNonNull(call.invoke(api, new Object[call.getParameterCount()]));
        answers++;
      } catch (InvocationTargetException failure) {
        // The call lacks an argument, or the node has refused it.
        if (!(failure.getCause() instanceof ApiException refused) || refused.getCode() / 100 != 4) {
          throw new AssertionError(call.getName(), failure.getCause());
        }
      }
    }
    expect(answers >= 20, true);
  }

  private static SendRequest message(String to, String text) {
    return new SendRequest().from("bot").kind(RecipientKind.USER).to(to).payload(text);
  }

  private StoredMessage lastMessage(String user) throws ApiException {
    return api.listMessages(user, USER, "bot", null, null, null, null, 1, null).getMessages().get(0);
  }

  private static Object title(Object data) {
    return data instanceof Map<?, ?> fields ? fields.get("title") : data;
  }

  private static void expect(Object got, Object want) {
    if (!Objects.equals(got, want)) {
      throw new AssertionError("got " + got + ", want " + want);
    }
  }
}
