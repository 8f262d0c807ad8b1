package imroute.client;

import java.util.concurrent.atomic.AtomicLong;

/** Counts the bytes that wait for the application, so that the reader stops at a limit. */
final class Backlog {
  final long limit;
  private final AtomicLong bytes = new AtomicLong();

  Backlog(long limit) {
    this.limit = limit;
  }

  void add(int weight) {
    bytes.addAndGet(weight);
  }

  void remove(int weight) {
    long left = bytes.addAndGet(-weight);
    if (left <= limit && left + weight > limit) {
      wake();
    }
  }

  boolean isNearlyFull() {
    return bytes.get() > limit - limit / 4;
  }

  boolean isFull() {
    return bytes.get() > limit;
  }

  /** Waits for capacity, or until the link has ended and called {@link #wake}. */
  synchronized void awaitCapacity(Link link) throws InterruptedException {
    while (isFull() && !link.isEnded()) {
      wait();
    }
  }

  synchronized void wake() {
    notifyAll();
  }
}
