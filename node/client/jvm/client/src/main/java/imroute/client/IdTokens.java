package imroute.client;

/** Makes login tokens for the ids that a holder holds. {@link TokenSigner} is one. */
public interface IdTokens {
  /** Returns a token for this id. It is called as {@link TokenSource#token} is. */
  String token(String id) throws Exception;
}
