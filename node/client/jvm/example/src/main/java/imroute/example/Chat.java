package imroute.example;

import imroute.client.*;
import imroute.spring.ImrouteSockets;
import java.util.concurrent.CompletableFuture;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.*;
import org.springframework.web.socket.*;
import org.springframework.web.socket.config.annotation.*;
import org.springframework.web.socket.handler.TextWebSocketHandler;

/** A chat at /chat/ID, where "1002 hello" writes to 1002. It believes everybody's id. */
@SpringBootApplication
@EnableWebSocket
@RestController
public class Chat extends TextWebSocketHandler implements WebSocketConfigurer {
  @Autowired ImrouteSockets sockets;

  public static void main(String[] args) {
    SpringApplication.run(Chat.class, args);
  }

  public void registerWebSocketHandlers(WebSocketHandlerRegistry registry) {
    registry.addHandler(this, "/chat/*");
  }

  public void afterConnectionEstablished(WebSocketSession ws) {
    sockets.attach(String.valueOf(ws.getUri()).replaceAll(".*/", ""), ws);
  }

  protected void handleTextMessage(WebSocketSession ws, TextMessage line) {
    String[] words = (line.getPayload() + " ").split(" ", 2);
    Held me = sockets.of(ws);
    outcome(me.send(words[0], me.getId() + ": " + words[1].strip()))
        .thenAccept(outcome -> sockets.write(ws, new TextMessage("* " + outcome)));
  }

  public void afterConnectionClosed(WebSocketSession ws, CloseStatus status) {
    sockets.detach(ws);
  }

  @GetMapping("/login")
  CompletableFuture<String> login(@RequestParam String clientId) {
    Held id = sockets.attach(clientId, m -> System.out.println(clientId + " got " + m.getText()));
    return id.connected().thenApply(done -> clientId + " is logged in\n");
  }

  @GetMapping("/send")
  CompletableFuture<String> send(@RequestParam String from, @RequestParam String to) {
    return outcome(sockets.send(Recipient.client(to), from + ": hello")).thenApply(o -> o + "\n");
  }

  static CompletableFuture<String> outcome(CompletableFuture<?> sent) {
    return sent.handle((result, error) -> error == null ? "delivered" : error.getMessage());
  }
}
