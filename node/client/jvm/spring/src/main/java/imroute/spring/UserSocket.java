package imroute.spring;

import imroute.client.ImrouteException;
import imroute.client.Message;

/** A user's socket of any library. Its methods are called one at a time, and may block. */
public interface UserSocket {
  /**
   * Writes a message, and returns when it is written. After an exception it is not acknowledged.
   */
  void write(Message message) throws Exception;

  /** Closes the socket, because its id has ended. The socket may be closed already. */
  default void close(ImrouteException reason) throws Exception {}
}
