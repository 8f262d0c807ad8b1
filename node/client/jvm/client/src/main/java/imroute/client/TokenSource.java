package imroute.client;

/** Gets login tokens, usually from the application's back end. */
public interface TokenSource {
  /**
   * Returns a token. The client calls this on a thread of its own before each login, and before a
   * token expires. It may block.
   *
   * <p>After an exception or an empty result, the client asks again. So it does if a node refuses a
   * result that cannot be a token, such as an error page, until that has happened 15 times in a
   * row.
   *
   * <p>If the user is signed out, throw {@code ImrouteException.of(Code.FORBIDDEN, "signed out")}.
   * At a login, that ends the client and erases its saved views.
   */
  String token() throws Exception;
}
