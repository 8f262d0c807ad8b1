package imroute.spring;

import imroute.client.Code;
import imroute.client.ImrouteException;
import imroute.client.Message;
import java.io.IOException;
import java.util.function.Function;
import org.springframework.web.socket.CloseStatus;
import org.springframework.web.socket.WebSocketMessage;
import org.springframework.web.socket.WebSocketSession;

/** A WebSocket of Spring as a user's socket. */
final class AttachedSession implements UserSocket {
  private final WebSocketSession session;
  private final Function<Message, WebSocketMessage<?>> format;

  /** Whether the app has taken the socket back, so that it must stay open. */
  volatile boolean detached;

  AttachedSession(WebSocketSession session, Function<Message, WebSocketMessage<?>> format) {
    this.session = session;
    this.format = format;
  }

  @Override
  public void write(Message message) throws IOException {
    write(session, format.apply(message));
  }

  /** A session takes one write at a time. Its own monitor is the lock that apps commonly use. */
  static void write(WebSocketSession session, WebSocketMessage<?> message) throws IOException {
    try {
      synchronized (session) {
        session.sendMessage(message);
      }
    } catch (IOException | IllegalStateException e) {
      session.close(CloseStatus.SESSION_NOT_RELIABLE);
      throw new IOException("cannot write to the socket " + session.getId(), e);
    }
  }

  @Override
  public void close(ImrouteException reason) throws IOException {
    if (!detached) {
      session.close(status(reason));
    }
  }

  private static CloseStatus status(ImrouteException reason) {
    Code code = reason.getCode();
    return code == Code.BYE
        ? CloseStatus.SERVICE_RESTARTED
        : new CloseStatus(4000 + Math.min(reason.getNumber(), 999), code.getReason());
  }
}
