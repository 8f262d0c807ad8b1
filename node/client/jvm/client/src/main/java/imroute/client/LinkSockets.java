package imroute.client;

import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ProtocolException;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.SocketFactory;
import okhttp3.WebSocket;
import okio.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Makes the socket of one link, and decides when its bytes leave.
 *
 * <p>Nagle's algorithm is turned off, because a message that follows an ack would wait up to 40 ms
 * for the node's delayed TCP acknowledgement. But OkHttp writes each message by itself, and a large
 * one in pieces of 8 KiB, and those system calls cost more than all else. So bytes stay in a buffer
 * while another write is certain to follow. That is the case while OkHttp's queue is larger than
 * the last message that was put into it, or has been given more bytes than it has written. The last
 * write of the last message empties the buffer.
 */
final class LinkSockets extends SocketFactory {
  private static final int BATCH_BYTES = 64 << 10;

  /** OkHttp buffers a message of any length. Those of a node have 8 KiB. */
  static final int MAX_UNDELIVERED = 64 << 20;

  private final SocketFactory sockets;
  private final Runnable onBytes;
  private volatile @Nullable WebSocket webSocket;
  private volatile long lastSize;

  /** OkHttp has at least so many bytes left to write, because framing and TLS only add some. */
  private final AtomicLong unwritten = new AtomicLong();

  /** The bytes that were read since OkHttp last delivered a message. */
  private final AtomicLong undelivered = new AtomicLong();

  private final List<Socket> made = new CopyOnWriteArrayList<>();

  /** {@code onBytes} runs after each read, because one message may take long on a slow line. */
  LinkSockets(SocketFactory sockets, Runnable onBytes) {
    this.onBytes = onBytes;
    this.sockets = sockets;
  }

  boolean hasConnected() {
    return made.stream().anyMatch(Socket::isConnected);
  }

  void messageDelivered() {
    undelivered.set(0);
  }

  /** Only one thread at a time may send. */
  void send(WebSocket over, ByteString message) {
    lastSize = message.size();
    unwritten.addAndGet(message.size());
    webSocket = over;
    over.send(message);
  }

  /** The queue is read first, so the size is that of its last message or of a later one. */
  private boolean isMoreToCome() {
    WebSocket over = webSocket;
    return unwritten.get() > 0 || (over != null && over.queueSize() > lastSize);
  }

  private final class BatchingSocket extends Socket {
    private @Nullable OutputStream out;

    @Override
    public InputStream getInputStream() throws IOException {
      return new FilterInputStream(super.getInputStream()) {
        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
          int count = super.read(bytes, offset, length);
          if (undelivered.addAndGet(Math.max(count, 0)) > MAX_UNDELIVERED) {
            throw new ProtocolException("a message of more than " + MAX_UNDELIVERED + " bytes");
          }
          onBytes.run();
          return count;
        }
      };
    }

    @Override
    public synchronized OutputStream getOutputStream() throws IOException {
      if (out == null) {
        out = new Batches(super.getOutputStream());
      }
      return out;
    }
  }

  private final class Batches extends FilterOutputStream {
    private final ByteArrayOutputStream batch = new ByteArrayOutputStream();

    Batches(OutputStream socket) {
      super(socket);
    }

    @Override
    public void write(int b) throws IOException {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) throws IOException {
      unwritten.updateAndGet(left -> Math.max(0, left - length));
      batch.write(bytes, offset, length);
      flush();
    }

    @Override
    public synchronized void flush() throws IOException {
      if (batch.size() >= BATCH_BYTES || (batch.size() > 0 && !isMoreToCome())) {
        batch.writeTo(out);
        batch.reset();
      }
    }
  }

  private static Socket noDelay(Socket socket) throws IOException {
    socket.setTcpNoDelay(true);
    return socket;
  }

  /** OkHttp uses only this one. The sockets of an application's own factory are left unbuffered. */
  @Override
  public Socket createSocket() throws IOException {
    boolean isPlain = sockets == SocketFactory.getDefault();
    Socket socket = noDelay(isPlain ? new BatchingSocket() : sockets.createSocket());
    made.add(socket);
    return socket;
  }

  @Override
  public Socket createSocket(String host, int port) throws IOException {
    return noDelay(sockets.createSocket(host, port));
  }

  @Override
  public Socket createSocket(InetAddress host, int port) throws IOException {
    return noDelay(sockets.createSocket(host, port));
  }

  @Override
  public Socket createSocket(String host, int port, InetAddress local, int localPort)
      throws IOException {
    return noDelay(sockets.createSocket(host, port, local, localPort));
  }

  @Override
  public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort)
      throws IOException {
    return noDelay(sockets.createSocket(host, port, local, localPort));
  }
}
