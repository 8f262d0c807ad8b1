package imroute.client;

import static imroute.client.RetryClass.FINAL;
import static imroute.client.RetryClass.RETRY_ELSEWHERE;
import static imroute.client.RetryClass.RETRY_HERE;

import java.util.Locale;

/** The outcome of a call, or the reason why a session has ended. */
public enum Code {
  /**
   * Written to the recipient's connection (ack owner), or acknowledged by the recipient (ack
   * client).
   */
  DELIVERED(1, FINAL),
  /** The recipient is not logged in anywhere. */
  OFFLINE(2, FINAL),
  /** No quorum, or no node could answer, within the time-out. */
  UNAVAILABLE(3, RETRY_HERE),
  /** No answer within the time-out, so the outcome is unknown. */
  TIMEOUT(4, RETRY_HERE),
  /** The outcome is unknown, for example because the connection broke. */
  UNKNOWN(5, RETRY_HERE),
  /** A queue is full; nothing was delivered. */
  OVERLOADED(6, RETRY_HERE),
  /** Payload over the limit. */
  TOO_LARGE(7, FINAL),
  /** A field is missing or malformed. */
  BAD_REQUEST(8, FINAL),
  /** A later message of the sender has already arrived. */
  OUT_OF_ORDER(9, FINAL),
  /** The token or the back end does not allow this. */
  FORBIDDEN(10, FINAL),
  /** Over the limit of the client or its tenant. */
  RATE_LIMITED(13, RETRY_HERE),
  /** On the disks of a majority. */
  STORED(14, FINAL),
  /** The message was recalled, has expired or was never stored. */
  GONE(15, FINAL),
  /** There is no free space to store messages. */
  FULL(16, RETRY_HERE),
  /** Another author has the streamed message, or may take it. */
  NOT_AUTHOR(17, FINAL),
  /** A reader or back end has stopped the streamed message. */
  STOPPED(18, FINAL),
  /** The session is a member and gets all later messages. */
  JOINED(20, FINAL),
  /** The session is no longer a member. */
  LEFT(21, FINAL),
  /** An operator closed the group and removed all members. */
  GROUP_CLOSED(22, FINAL),
  /** The text has changed since the version that the edit names. */
  VERSION_MISMATCH(25, FINAL),
  /** The client was closed, or the id was released. */
  BYE(100, FINAL),
  /** Another program logged in with this id. */
  REPLACED(101, FINAL),
  /** A later login of the same program took over. */
  SUPERSEDED(102, FINAL),
  /** An operator or back end closed the session. */
  KICKED(103, FINAL),
  /** The client was silent for too long. */
  IDLE_TIMEOUT(104, RETRY_HERE),
  /** This node sends its clients elsewhere. */
  DRAINING(105, RETRY_ELSEWHERE),
  /** This node may no longer deliver. */
  LEASE_LOST(106, RETRY_ELSEWHERE),
  /** Missing, malformed, wrongly signed, or for another client. */
  BAD_TOKEN(107, FINAL),
  /** Get a new token and log in again. */
  TOKEN_EXPIRED(108, RETRY_HERE),
  /** The client did not read fast enough. */
  SLOW_READER(109, RETRY_HERE),
  /** Malformed, oversized or unexpected frame. */
  PROTOCOL_ERROR(110, FINAL),
  /** Too many logins at once. */
  BUSY(111, RETRY_ELSEWHERE),
  /** Another program holds the id. */
  ALREADY_ONLINE(112, FINAL),
  /** No login frame, or no registration, in time. */
  LOGIN_TIMEOUT(113, RETRY_ELSEWHERE),
  /** Unknown protocol version. */
  BAD_VERSION(114, FINAL),
  /** This node is stopping. */
  SHUTTING_DOWN(115, RETRY_ELSEWHERE),
  /** The client noticed a broken connection. */
  CONNECTION_LOST(116, RETRY_ELSEWHERE),
  /** This node cannot register clients at the moment. */
  NO_QUORUM(117, RETRY_ELSEWHERE),
  /** Success of a call that sends no message. */
  OK(200, FINAL),
  /** The text gives the reason. */
  REFUSED(205, FINAL),
  /** A node failed; its log has the cause. */
  INTERNAL(206, RETRY_HERE),
  /** A code of a later release. {@link ImrouteException#getNumber()} has its number. */
  UNRECOGNIZED(-1, RETRY_ELSEWHERE);

  private static final Code[] ALL = values();

  private final int number;
  private final RetryClass retryClass;

  Code(int number, RetryClass retryClass) {
    this.number = number;
    this.retryClass = retryClass;
  }

  /** Returns the number of this code in the protocol. */
  public int getNumber() {
    return number;
  }

  /** Returns the name of this code in the protocol, such as {@code rate_limited}. */
  public String getReason() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns whether another attempt makes sense. */
  public RetryClass getRetryClass() {
    return retryClass;
  }

  boolean isSuccess() {
    return this == DELIVERED || this == STORED || this == JOINED || this == LEFT || this == OK;
  }

  static Code of(int number) {
    for (Code code : ALL) {
      if (code.number == number) {
        return code;
      }
    }
    return UNRECOGNIZED;
  }
}
