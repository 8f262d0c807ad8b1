package imroute.client;

import java.util.List;

/** The outcome of a message that has succeeded. */
public final class Result {
  private final Frame frame;

  Result(Frame frame) {
    this.frame = frame;
  }

  /** Makes the result of a live message, for the tests of an application. */
  public static Result delivered(int count, int missed) {
    if (count < 1 || missed < 0) {
      throw new IllegalArgumentException("count must be above 0, and missed at least 0");
    }
    return new Result(withCode(Code.DELIVERED).putInt("count", count).putInt("missed", missed));
  }

  /** Makes the result of a stored message, for the tests of an application. */
  public static Result stored(long seq, long at) {
    return new Result(withCode(Code.STORED).putLong("seq", seq).putLong("at", at));
  }

  private static Frame withCode(Code code) {
    return new Frame("result").putInt("code", code.getNumber());
  }

  /** Returns {@code DELIVERED}, {@code STORED}, or {@code OK} for a message without an ack. */
  public Code getCode() {
    return frame.code();
  }

  /** Returns the name of the recipient's node, or an empty text. */
  public String getNode() {
    return frame.getString("node");
  }

  /** Returns how many recipients a live message has reached. */
  public int getCount() {
    // A node leaves the count out if it has seen only one.
    return Math.max(frame.getInt("count"), getCode() == Code.DELIVERED ? 1 : 0);
  }

  /** Returns how many it has not reached. */
  public int getMissed() {
    return frame.getInt("missed");
  }

  /** Returns the ids of some of those that it has not reached. */
  public List<String> getMissedIds() {
    return frame.getStrings("missed_ids");
  }

  /**
   * Returns the number of a stored message in its conversation. It is 0 for a server's job for an
   * id of a kind, which is in no conversation.
   */
  public long getSeq() {
    return frame.getLong("seq");
  }

  /** Returns the position of a stored message among all changes. */
  public long getAt() {
    return frame.getLong("at");
  }

  @Override
  public String toString() {
    return getCode().getReason();
  }
}
