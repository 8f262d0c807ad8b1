package imroute.apps;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** An instance's way to the node, which a test can cut. */
final class Link implements AutoCloseable {
  private final URI node = URI.create(System.getProperty("imroute.urls"));
  private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
  private final List<Socket> sockets = new CopyOnWriteArrayList<>();
  private boolean isCut;

  private interface Job {
    void run() throws IOException;
  }

  Link() throws IOException {
    background(() -> {
      while (true) {
        connect(listener.accept());
      }
    });
  }

  String property() {
    return "--imroute.urls=ws://127.0.0.1:" + listener.getLocalPort();
  }

  private synchronized void connect(Socket client) throws IOException {
    if (isCut) {
      client.close();
      return;
    }
    Socket server = new Socket(node.getHost(), node.getPort());
    sockets.addAll(List.of(client, server));
    background(() -> copy(client, server));
    background(() -> copy(server, client));
  }

  private static void copy(Socket from, Socket to) throws IOException {
    try (from;
        to) {
      from.getInputStream().transferTo(to.getOutputStream());
    }
  }

  private static void background(Job job) {
    Thread thread =
        new Thread(() -> {
          try {
            job.run();
          } catch (IOException e) {
            // Its socket was closed.
          }
        });
    thread.setDaemon(true);
    thread.start();
  }

  synchronized void cut() throws IOException {
    isCut = true;
    for (Socket socket : sockets) {
      socket.close();
    }
  }

  synchronized void restore() {
    isCut = false;
  }

  @Override
  public void close() throws IOException {
    listener.close();
    cut();
  }
}
