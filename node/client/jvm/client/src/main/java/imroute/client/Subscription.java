package imroute.client;

/** Something that goes on until it is closed, such as a watch or an observer. */
public interface Subscription extends AutoCloseable {
  /** Ends it, without blocking. Further calls have no effect. */
  @Override
  void close();
}
