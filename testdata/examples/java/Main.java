import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/** Uses {@link Client} from a terminal. */
public final class Main {
  private static final String USAGE =
      """
      usage: java Main ID TOKEN_FILE POSITION_FILE ws://HOST:PORT/v1/ws...

      Prints what the client receives, and reads one command per line:
        send bob TEXT, send #GROUP TEXT    send a message
        keep bob TEXT, keep #GROUP TEXT    store a message
        join GROUP, leave GROUP            be in a group while this program runs
        stay GROUP, quit GROUP             begin or end a persistent membership""";
  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);

  private Main() {}

  public static void main(String[] args) throws Exception {
    if (args.length < 4 || !Stream.of(args).skip(3).allMatch(url -> url.matches("wss?://.+"))) {
      System.err.println(USAGE);
      System.exit(1);
    }
    List<URI> urls = Stream.of(args).skip(3).map(URI::create).toList();
    Callable<String> token = () -> Files.readString(Path.of(args[1])).strip();
    var client = new Client(urls, args[0], token, new Position(Path.of(args[2])), Main::show);

    Thread receiver = Thread.currentThread();
    var commands = new Thread(() -> readCommands(client, receiver));
    commands.setDaemon(true);
    commands.start();
    try {
      client.run();
    } catch (InterruptedException endOfInput) {
      System.exit(0);
    } catch (Client.EndedException | IOException e) {
      System.err.println("ended: " + (e instanceof IOException ? e : e.getMessage()));
      System.exit(1);
    }
  }

  private static void show(Frame frame) {
    if (frame.is("welcome")) {
      OUT.println("connected to " + frame.text("node"));
    } else if (frame.is("kick")) {
      OUT.println("disconnected: " + frame.text("reason") + " " + frame.text("text"));
    } else if (frame.is("deliver")) {
      String group = frame.text("kind").equals("group") ? " in #" + frame.text("to") : "";
      String text = frame.has("payload") ? frame.text("payload") : "(no text)";
      OUT.println(frame.text("from") + group + ": " + text);
    } else if (frame.is("leave") && !frame.has("kind")) {
      OUT.println("no longer in #" + frame.text("to"));
    }
  }

  private static void readCommands(Client client, Thread receiver) {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    input.lines().forEach(line -> OUT.println(execute(client, line)));
    receiver.interrupt();
  }

  private static String execute(Client client, String line) {
    String[] words = line.split(" ", 3);
    String verb = words[0];
    Frame result;
    if (words.length == 3 && verb.matches("send|keep")) {
      String kind = words[1].startsWith("#") ? "group" : "client";
      result = client.send(kind, words[1].replaceFirst("^#", ""), words[2], verb.equals("keep"));
    } else if (words.length == 2 && verb.matches("join|stay")) {
      result = client.join(words[1], verb.equals("stay"));
    } else if (words.length == 2 && verb.matches("leave|quit")) {
      result = client.leave(words[1], verb.equals("quit"));
    } else {
      return "unknown command";
    }
    String why = result.text("text").isEmpty() ? "" : " (" + result.text("text") + ")";
    return "result: " + result.text("reason") + why;
  }
}
