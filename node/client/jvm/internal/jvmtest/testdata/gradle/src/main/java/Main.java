import imroute.client.Ack;
import imroute.client.Imroute;
import okhttp3.OkHttpClient;

public class Main {
  public static void main(String[] args) throws Exception {
    try (Imroute ann =
        Imroute.builder()
            .url(args[0])
            .client("ann")
            .okHttp(new OkHttpClient())
            .ack(Ack.CLIENT)
            .timeoutMillis(60_000)
            .listener(message -> System.out.println("ann got " + message.getText()))
            .start()) {
      ann.send("ann", "hello").get();
    }
  }
}
