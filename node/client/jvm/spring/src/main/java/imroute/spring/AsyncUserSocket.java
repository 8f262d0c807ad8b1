package imroute.spring;

import imroute.client.ImrouteException;
import imroute.client.Message;
import java.util.concurrent.CompletionStage;

/** A user's socket whose methods do not block, so that it takes no thread when it stalls. */
public interface AsyncUserSocket {
  /**
   * Begins a write. The acknowledgement and the next message wait for the stage. After a failure,
   * the message is not acknowledged.
   */
  CompletionStage<?> write(Message message) throws Exception;

  /** Closes the socket, because its id has ended. A write may still be pending. */
  default void close(ImrouteException reason) throws Exception {}
}
