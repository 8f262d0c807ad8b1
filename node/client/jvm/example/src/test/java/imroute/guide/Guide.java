package imroute.guide;

import static java.util.Objects.requireNonNull;

import imroute.client.*;
import imroute.spring.*;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.websocketx.TextWebSocketFrame;
import jakarta.websocket.OnClose;
import jakarta.websocket.OnOpen;
import jakarta.websocket.Session;
import jakarta.websocket.server.ServerEndpoint;
import java.io.IOException;
import java.security.Principal;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.context.event.EventListener;
import org.springframework.http.ResponseEntity;
import org.springframework.stereotype.Component;
import org.springframework.web.bind.annotation.*;
import org.springframework.web.socket.*;
import org.springframework.web.socket.handler.TextWebSocketHandler;
import reactor.core.publisher.Mono;

/** The code of docs/build/spring.md. A test checks that the guide's blocks are in this file. */
final class Guide {
  private Guide() {}

  @Component
  static class ChatHandler extends TextWebSocketHandler {
    @Autowired ImrouteSockets sockets;

    @Override
    public void afterConnectionEstablished(WebSocketSession ws) {
      sockets.attach(requireNonNull(ws.getPrincipal()).getName(), ws);
    }

    @Override
    protected void handleTextMessage(WebSocketSession ws, TextMessage line) {
      String[] words = line.getPayload().split(" ", 2);
      if (words.length < 2) {
        return;
      }
      Held me = sockets.of(ws);
      me.send(Recipient.user(words[0]), me.getId() + ": " + words[1])
          .whenComplete((result, error) -> {
            if (error != null) {
              sockets.write(ws, new TextMessage("not sent: " + error.getMessage()));
            }
          });
    }

    @Override
    public void afterConnectionClosed(WebSocketSession ws, CloseStatus status) {
      sockets.detach(ws);
    }
  }

  @RestController
  static class Api {
    @Autowired ImrouteSockets sockets;
    @Autowired TokenSigner signer;
    @Autowired WebhookVerifier webhooks;

    @PostMapping("/notify/{user}")
    CompletableFuture<Integer> notify(@PathVariable String user, @RequestBody String text) {
      return sockets.send(Recipient.user(user), text).thenApply(Result::getCount);
    }

    @GetMapping("/login-token")
    String loginToken(Principal user) {
      return signer.token(user.getName());
    }

    @PostMapping("/imroute/events")
    ResponseEntity<Void> events(
        @RequestHeader(WebhookVerifier.HEADER) String signature, @RequestBody byte[] body) {
      if (!webhooks.isValid(signature, body)) {
        return ResponseEntity.status(401).build();
      }
      handleEvents(body);
      return ResponseEntity.noContent().build();
    }

    private void handleEvents(byte[] body) {}
  }

  static void withSender(ImrouteSockets sockets, String user, WebSocketSession ws) {
    Held tab =
        sockets.attach(
            user + "/" + ws.getId(), ws, m -> new TextMessage(m.getUser() + ": " + m.getText()));
    tab.join("lobby");
  }

  static class Reloads {
    @Autowired ImrouteSockets sockets;

    @EventListener
    void onGap(SocketGapEvent gap) {
      sockets.write(requireNonNull(gap.session()), new TextMessage("reload"));
    }
  }

  static Mono<Void> webFlux(
      ImrouteSockets sockets,
      String user,
      org.springframework.web.reactive.socket.WebSocketSession ws) {
    Held id =
        sockets.attachAsync(user, m -> ws.send(Mono.just(ws.textMessage(m.getText()))).toFuture());
    id.ended().thenRun(() -> ws.close().subscribe());
    return ws.receive()
        .doOnNext(in -> id.send(Recipient.group("lobby"), in.getPayloadAsText()))
        .doFinally(signal -> id.release())
        .then();
  }

  @Component
  @ServerEndpoint("/chat")
  public static class ChatEndpoint {
    private static @Nullable ImrouteSockets
        sockets; // the container makes an object for each socket

    @Autowired
    void setSockets(ImrouteSockets bean) {
      sockets = bean;
    }

    @OnOpen
    public void open(Session ws) {
      Held id =
          requireNonNull(sockets)
              .attach(
                  ws.getUserPrincipal().getName(),
                  new UserSocket() {
                    public void write(Message message) throws IOException {
                      ws.getBasicRemote().sendText(message.getText());
                    }

                    public void close(ImrouteException reason) throws IOException {
                      ws.close();
                    }
                  });
      ws.getUserProperties().put("id", id);
    }

    @OnClose
    public void close(Session ws) {
      if (ws.getUserProperties().get("id") instanceof Held id) {
        id.release();
      }
    }
  }

  static void netty(ImrouteSockets sockets, String user, Channel channel) {
    Held id =
        sockets.attachAsync(
            user,
            m -> {
              var written = new CompletableFuture<Boolean>();
              channel
                  .writeAndFlush(new TextWebSocketFrame(m.getText()))
                  .addListener(write -> {
                    if (write.isSuccess()) {
                      written.complete(true);
                    } else {
                      written.completeExceptionally(write.cause());
                    }
                  });
              return written;
            });
    id.ended().thenRun(channel::close);
    channel.closeFuture().addListener(closed -> id.release());
  }

  static class Job {
    public static void main(String[] args) {
      System.exit(SpringApplication.exit(SpringApplication.run(Job.class, args)));
    }
  }

  interface Room {
    String handle(String request);

    void save(long epoch);
  }

  interface Rooms {
    Room load(String id, long epoch);
  }

  static void rooms(String keys, Rooms rooms) {
    TokenSigner signer = TokenSigner.of(keys).allow("declare", List.of("kind:room-*"));
    Holder holder = Holder.builder().url("ws://n1:7902").tokens(signer).fenced().start();
    holder.declare(
        IdKind.of(
            "room-*",
            id -> {
              Room room = rooms.load(id.getId(), id.getEpoch());
              return new Listener() {
                @Override
                public void onMessage(Message request) {
                  request.reply(room.handle(request.getText()));
                }

                @Override
                public void onFinish() {
                  room.save(id.getEpoch());
                }
              };
            }));
  }
}
