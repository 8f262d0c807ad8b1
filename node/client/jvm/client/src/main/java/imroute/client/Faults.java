package imroute.client;

/** The faults with which the SDKs and the nodes answer a request. */
final class Faults {
  static final int HANDLER_FAILED = 1;
  static final int NOT_SERVING = 3;
  static final int TOO_SLOW = 4;

  /** The holder has not begun the request, and never will. */
  static final int DROPPED = 90;

  /** The holder has ended without an answer. */
  static final int LOST = 91;

  /** The caller answers its own request, which must not be begun any more. */
  static final int CANCELLED = 92;

  private Faults() {}

  /** If the request was repeated, a holder that drops it says nothing about the first copy. */
  static Code codeOf(int fault, boolean wasRepeated) {
    switch (fault) {
      case TOO_SLOW:
        return Code.TIMEOUT;
      case DROPPED:
        return wasRepeated ? Code.UNKNOWN : Code.UNAVAILABLE;
      case LOST:
        return Code.UNKNOWN;
      default:
        return Code.REFUSED;
    }
  }
}
