package imroute.spring;

import org.jspecify.annotations.Nullable;
import org.springframework.web.socket.WebSocketSession;

/**
 * A Spring event: an attached socket may have missed messages to its groups. Listeners run before
 * the socket gets its next message.
 *
 * @param id the id under which the socket is attached
 * @param session the socket, or null if it is of another library
 */
public record SocketGapEvent(String id, @Nullable WebSocketSession session) {}
