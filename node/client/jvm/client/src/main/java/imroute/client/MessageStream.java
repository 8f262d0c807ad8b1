package imroute.client;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import okio.Buffer;
import okio.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * A stored message that is being written. The client keeps each piece until it is stored, also
 * across connections, and joins what is written meanwhile into the next piece. It stays open until
 * {@link #end} or {@link #fail}.
 */
public final class MessageStream {
  private static final long HEARTBEAT_MILLIS = 1000;
  private static final int MAX_BYTES = 1 << 20;
  private static final int MAX_PIECE = 64 << 10;

  private final Endpoint endpoint;
  private final Loop loop;
  private final Frame template;
  private final String claim;
  private final Outcome<@Nullable Void> done = new Outcome<>();

  // Owned by the loop.
  private final Buffer unsent = new Buffer();
  private String halfCharacter = "";
  private long offset;
  private boolean sending;
  private boolean ending;
  private boolean failing;
  private boolean over;
  private Loop.Timer heartbeat;

  private MessageStream(Endpoint endpoint, Frame opening, Frame result) {
    this.endpoint = endpoint;
    this.loop = endpoint.loop;
    this.heartbeat = loop.noTimer;
    this.claim = result.getString("claim");
    this.template =
        Endpoint.about("append", Recipient.of(opening), result.getLong("seq"))
            .put("author", opening.getBoolean("exclusive") ? opening.getString("author") : "");
  }

  static MessageStream begin(Endpoint endpoint, Frame opening, Frame result) {
    MessageStream stream = new MessageStream(endpoint, opening, result);
    if (stream.hasEnded() || (opening.getBoolean("exclusive") && !stream.isWon())) {
      stream.finish(
          new ImrouteException(Code.NOT_AUTHOR, "the streamed message is " + stream.claim));
    } else {
      endpoint.session.streams().add(stream);
      stream.sendNext(false);
    }
    return stream;
  }

  /** Returns the number of the message. */
  public long getSeq() {
    return template.getLong("seq");
  }

  /** Returns whether this call has made the caller the author. */
  public boolean isWon() {
    return claim.equals("won");
  }

  /** Returns whether a message with the same key had ended already. */
  public boolean hasEnded() {
    return claim.equals("ended");
  }

  /** Adds text, without waiting. It has no effect once the stream is {@link #done}. */
  public void write(String text) {
    Objects.requireNonNull(text, "text");
    loop.post(() -> {
      String whole = halfCharacter + text;
      int length = whole.length();
      int cut = length > 0 && Character.isHighSurrogate(whole.charAt(length - 1)) ? 1 : 0;
      halfCharacter = whole.substring(length - cut);
      add(ByteString.encodeUtf8(whole.substring(0, length - cut)));
    });
  }

  /** Ends the message, and returns {@link #done}. */
  public CompletableFuture<@Nullable Void> end() {
    return close(false);
  }

  /** Ends the message as incomplete, and returns {@link #done}. After an end it has no effect. */
  public CompletableFuture<@Nullable Void> fail() {
    return close(true);
  }

  /** Replaces the JSON text beside the message, as its author. */
  public CompletableFuture<@Nullable Void> setData(String json) {
    return endpoint.run(template.copy().put("type", "data").put("payload", json));
  }

  /**
   * Returns a future that completes when the end is stored. It fails as soon as further writing is
   * useless, for example with {@code STOPPED}.
   */
  public CompletableFuture<@Nullable Void> done() {
    return done.future();
  }

  private CompletableFuture<@Nullable Void> close(boolean failed) {
    CompletableFuture<@Nullable Void> future = done();
    boolean posted =
        loop.post(() -> {
          failing |= failed && !ending;
          ending = true;
          sendNext(false);
        });
    if (!posted) {
      future.completeExceptionally(endpoint.whyEnded());
    }
    return future;
  }

  private void add(ByteString bytes) {
    if (ending || over) {
      return;
    }
    if (offset + unsent.size() + bytes.size() > MAX_BYTES) {
      done.fail(loop, new ImrouteException(Code.TOO_LARGE, "a stream has at most 1 MiB"));
      ending = true;
      failing = true;
    } else {
      unsent.write(bytes);
    }
    sendNext(false);
  }

  private void sendNext(boolean evenIfEmpty) {
    if (sending || over) {
      return;
    }
    if (unsent.size() == 0 && !ending && !evenIfEmpty) {
      if (!heartbeat.isSet()) {
        heartbeat = loop.after(HEARTBEAT_MILLIS, () -> sendNext(true));
      }
      return;
    }
    heartbeat.cancel();
    Buffer taken = new Buffer();
    taken.write(unsent, Math.min(unsent.size(), MAX_PIECE));
    ByteString bytes = taken.readByteString();
    boolean isLast = ending && unsent.size() == 0;
    Frame piece = template.copy().putInt("offset", offset).put("end", isLast).putPayload(bytes);
    offset += bytes.size();
    sending = true;
    send(piece.put("incomplete", isLast && failing), 0);
  }

  private void send(Frame piece, int failures) {
    Session session = endpoint.session;
    Call call = new Call(piece).within(session.shared.timeoutMillis);
    call.onResult =
        result -> {
          sending = false;
          if (piece.getBoolean("end")) {
            finish(null);
          } else {
            sendNext(false);
          }
        };
    call.onFailure =
        why -> {
          if (why.getRetryClass() == RetryClass.FINAL || session.endedBy() != null) {
            finish(why);
          } else {
            long pause = Math.max(why.getRetryAfterMillis(), Shared.pause(failures));
            loop.after(pause, () -> send(piece, failures + 1));
          }
        };
    endpoint.used();
    session.calls.start(call);
  }

  void finish(@Nullable ImrouteException why) {
    over = true;
    heartbeat.cancel();
    unsent.clear();
    endpoint.session.streams().remove(this);
    if (why == null) {
      done.complete(loop, null);
    } else {
      done.fail(loop, why);
    }
  }
}
