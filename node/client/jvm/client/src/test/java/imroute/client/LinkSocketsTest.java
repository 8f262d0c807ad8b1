package imroute.client;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ProtocolException;
import java.net.ServerSocket;
import java.net.Socket;
import javax.net.SocketFactory;
import org.junit.jupiter.api.Test;

final class LinkSocketsTest {
  private static final int PIECE = 1 << 20;

  @Test
  void anEndlessMessageEndsTheConnection() throws IOException {
    LinkSockets sockets = new LinkSockets(SocketFactory.getDefault(), () -> {});
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Socket socket = sockets.createSocket()) {
      socket.connect(server.getLocalSocketAddress());
      Socket peer = server.accept();
      new Thread(() -> sendUntilClosed(peer)).start();
      InputStream in = socket.getInputStream();
      read(in, LinkSockets.MAX_UNDELIVERED);
      sockets.messageDelivered();
      read(in, LinkSockets.MAX_UNDELIVERED);
      assertThrows(ProtocolException.class, () -> read(in, PIECE));
    }
  }

  private static void read(InputStream in, int size) throws IOException {
    byte[] piece = new byte[PIECE];
    for (int left = size; left > 0; left -= PIECE) {
      assertEquals(PIECE, in.readNBytes(piece, 0, PIECE));
    }
  }

  private static void sendUntilClosed(Socket peer) {
    byte[] piece = new byte[PIECE];
    try (peer) {
      while (true) {
        peer.getOutputStream().write(piece);
      }
    } catch (IOException expected) {
      // The test has closed its end.
    }
  }
}
