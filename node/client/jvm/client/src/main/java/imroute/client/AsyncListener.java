package imroute.client;

import java.util.concurrent.CompletionStage;

/**
 * A listener that needs no thread while it waits, for sockets whose writes do not block, as in
 * Netty and WebFlux. The id's next event, and the ack, wait for the stage that it returns. A plain
 * listener that blocks takes one of at most 1,024 threads instead.
 *
 * <p>A holder does not wait forever. An id that has ended still gets its delivered messages, but if
 * one takes longer than {@link HoldOptions#finishMillis}, the holder may drop the rest and go on to
 * {@link #onEnded}. When waiting messages take most of the memory that the holder allows them, the
 * ids that have been stalled for a second end with {@code SLOW_READER}, those with the most bytes
 * first. Fenced ids are exempt.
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
