package imroute.client;

/** Handles the requests to a service. Several may run at once. */
public interface Service {
  /**
   * Answers with {@link Message#reply(String)} or {@link Message#fail}, now or later. After an
   * exception, or without an answer within the caller's time-out, the request fails.
   */
  void handle(Message request) throws Exception;
}
