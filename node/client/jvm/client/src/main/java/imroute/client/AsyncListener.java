package imroute.client;

import java.util.concurrent.CompletionStage;

/**
 * A listener that needs no thread while it waits, for sockets whose writes do not block, as in
 * Netty and WebFlux. The id's next event, and the ack, wait for the stage that it returns. A plain
 * listener that blocks takes one of at most 1,024 threads instead.
 *
 * <p>A holder does not wait forever. {@link #onEnded} follows the end of the id within {@link
 * HoldOptions#finishMillis}. When waiting messages take most of the memory that the holder allows
 * them, the ids that have been stalled for a second end with {@code SLOW_READER}, those with the
 * most bytes first. Fenced ids are exempt.
 */
@FunctionalInterface
public interface AsyncListener extends Listener {
  /** Takes a message. A stage that fails counts as an exception of {@link Listener#onMessage}. */
  CompletionStage<?> onMessageAsync(Message message) throws Exception;

  /** Blocks until the stage has completed. The SDK never calls this. */
  @Override
  default void onMessage(Message message) throws Exception {
    onMessageAsync(message).toCompletableFuture().get();
  }
}
