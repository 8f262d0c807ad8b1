package imroute.client;

/** Makes login tokens for the ids that a holder holds. {@link TokenSigner} is one. */
public interface IdTokens {
  /** Returns a token for this id. It is called as {@link TokenSource#token} is. */
  String token(String id) throws Exception;

  /**
   * Returns a token for the holder's own connection. It needs the claim {@code "slots":true}, by
   * which nodes know a server.
   */
  default String connectionToken(String id) throws Exception {
    return token(id);
  }
}
