package imroute.client;

/** Gets login tokens, usually from the application's back end. */
public interface TokenSource {
  /**
   * Returns a token. The client calls this on a thread of its own before each login, and before a
   * token expires. It may block. After an exception, the client asks again. So it does if a node
   * refuses a result that cannot be a token, such as an error page, until that has happened 15
   * times in a row.
   */
  String token() throws Exception;
}
