package imroute.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageChannel;
import org.springframework.messaging.simp.SimpMessageHeaderAccessor;
import org.springframework.messaging.simp.broker.OrderedMessageChannelDecorator;
import org.springframework.messaging.simp.broker.SimpleBrokerMessageHandler;
import org.springframework.messaging.support.ChannelInterceptor;
import org.springframework.messaging.support.ExecutorSubscribableChannel;
import org.springframework.messaging.support.MessageBuilder;

final class StompPublishOrderTest {
  @Test
  void aSessionGoesOnAfterAReplacedMessageAlthoughTheExecutorIsFull() {
    var outbound =
        new ExecutorSubscribableChannel(task -> {
          throw new RejectedExecutionException("full");
        });
    outbound.addInterceptor(
        new ChannelInterceptor() {
          @Override
          public Message<?> preSend(Message<?> message, MessageChannel channel) {
            return MessageBuilder.withPayload(message.getPayload()).build();
          }
        });
    List<Object> written = new ArrayList<>();
    outbound.subscribe(message -> written.add(message.getPayload()));
    var unused = new ExecutorSubscribableChannel();
    StompPublishOrder.preserve(new SimpleBrokerMessageHandler(unused, outbound, unused, List.of()));

    MessageChannel session = new OrderedMessageChannelDecorator(outbound, ImrouteSockets.LOG);
    for (String text : List.of("first", "second")) {
      var headers = SimpMessageHeaderAccessor.create();
      headers.setLeaveMutable(true);
      session.send(MessageBuilder.createMessage(text, headers.getMessageHeaders()));
    }
    assertEquals(List.of("first", "second"), written);
  }
}
