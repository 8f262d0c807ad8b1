package imroute.driver;

import imroute.client.Ack;
import imroute.client.Endpoint;
import imroute.client.Holder;
import imroute.client.Imroute;
import imroute.client.Recipient;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;

/**
 * Measures as "imctl bench send --ack client" does, and prints the messages per second. Its
 * arguments are: clients or holder, two URLs, pairs, window, seconds to warm up and to measure.
 */
public final class Bench {
  private static final String PAYLOAD = "x".repeat(128);
  private static final LongAdder ACKNOWLEDGED = new LongAdder();

  private Bench() {}

  public static void main(String[] args) throws InterruptedException {
    Function<String, Endpoint> senders = ids(args[0], args[1]);
    Function<String, Endpoint> recipients = ids(args[0], args[2]);
    List<Runnable> starts = new ArrayList<>();
    for (int pair = Integer.parseInt(args[3]); pair > 0; pair--) {
      Endpoint sender = senders.apply("sender-" + pair);
      Endpoint recipient = recipients.apply("recipient-" + pair);
      sender.connected().join();
      recipient.connected().join();
      for (int window = Integer.parseInt(args[4]); window > 0; window--) {
        starts.add(() -> sendForever(sender, Recipient.client(recipient.getId())));
      }
    }
    starts.forEach(Runnable::run);
    Thread.sleep(1000 * Long.parseLong(args[5]));
    long began = System.nanoTime();
    long before = ACKNOWLEDGED.sum();
    Thread.sleep(1000 * Long.parseLong(args[6]));
    System.out.println((ACKNOWLEDGED.sum() - before) * 1e9 / (System.nanoTime() - began));
    System.exit(0);
  }

  private static Function<String, Endpoint> ids(String mode, String url) {
    if (mode.equals("clients")) {
      return id -> Imroute.builder().url(url).client(id).ack(Ack.CLIENT).start();
    }
    Holder holder = Holder.builder().url(url).ack(Ack.CLIENT).start();
    return id -> holder.hold(id, message -> {});
  }

  private static void sendForever(Endpoint sender, Recipient to) {
    sender
        .send(to, PAYLOAD)
        .whenComplete((result, error) -> {
          if (error != null) {
            error.printStackTrace();
            System.exit(1);
          }
          ACKNOWLEDGED.increment();
          sendForever(sender, to);
        });
  }
}
