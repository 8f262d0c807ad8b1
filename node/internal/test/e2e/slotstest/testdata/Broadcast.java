package bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import imroute.spring.ImrouteAutoConfiguration;
import imroute.spring.ImrouteSockets;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.socket.TextMessage;
import org.springframework.web.socket.WebSocketSession;
import org.springframework.web.socket.config.annotation.EnableWebSocket;
import org.springframework.web.socket.config.annotation.WebSocketConfigurer;
import org.springframework.web.socket.config.annotation.WebSocketHandlerRegistry;
import org.springframework.web.socket.handler.TextWebSocketHandler;

/** The app of BenchmarkBroadcast: every socket gets the messages of one room. */
@SpringBootApplication
@EnableWebSocket
public class Broadcast extends TextWebSocketHandler implements WebSocketConfigurer {
  private static final TextMessage READY = new TextMessage("ready");
  private static final Set<WebSocketSession> LOBBY = ConcurrentHashMap.newKeySet();

  @Autowired(required = false)
  ImrouteSockets sockets;

  /** Takes "imroute" or "redis", that broker's port, and the app's own. */
  public static void main(String[] args) throws IOException {
    boolean redis = args[0].equals("redis");
    SpringApplication.run(
        Broadcast.class,
        "--server.address=127.0.0.1",
        "--server.port=" + args[2],
        redis
            ? "--spring.autoconfigure.exclude=" + ImrouteAutoConfiguration.class.getName()
            : "--imroute.urls=ws://127.0.0.1:" + args[1]);
    if (redis) {
      subscribe(Integer.parseInt(args[1]));
    }
  }

  private static void subscribe(int port) throws IOException {
    try (Socket redis = new Socket("127.0.0.1", port)) {
      redis.getOutputStream().write("SUBSCRIBE lobby\r\n".getBytes(UTF_8));
      var lines = new BufferedReader(new InputStreamReader(redis.getInputStream(), UTF_8));
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        if (line.startsWith("text")) {
          TextMessage message = new TextMessage(line);
          for (WebSocketSession ws : LOBBY) {
            write(ws, message);
          }
        }
      }
    }
  }

  private static void write(WebSocketSession ws, TextMessage message) throws IOException {
    synchronized (ws) {
      ws.sendMessage(message);
    }
  }

  @Override
  public void registerWebSocketHandlers(WebSocketHandlerRegistry registry) {
    registry.addHandler(this, "/chat");
  }

  @Override
  public void afterConnectionEstablished(WebSocketSession ws) throws IOException {
    if (sockets == null) {
      LOBBY.add(ws);
      write(ws, READY);
    } else {
      sockets.attach(ws.getId(), ws).join("lobby").thenRun(() -> sockets.write(ws, READY));
    }
  }
}
