package imroute.client;

import java.util.regex.Pattern;

/** Replaces the token of a session before it expires. */
final class Renewal {
  private static final long MAX_MARGIN_MILLIS = 120_000;
  private static final long MIN_PAUSE_MILLIS = 100;

  /** A source that only returns expired tokens is given up after so many logins in a row. */
  private static final int MAX_EXPIRED = 10;

  /** So is one that only returns error pages: its user may have been signed out. */
  private static final int MAX_FAILED_FETCHES = 15;

  /** The characters that RFC 6750 allows. */
  private static final Pattern BEARER_TOKEN = Pattern.compile("[A-Za-z0-9_.~+/=-]+");

  private final Session session;
  private Loop.Timer timer;
  private long expiresAt;
  private int expiredLogins;
  private int failedFetches;
  private boolean mayBeToken;
  private boolean isEmpty;

  /** Only a hash of the token in force is kept, because a holder has many. */
  private long tokenHash;

  Renewal(Session session, Loop loop) {
    this.session = session;
    this.timer = loop.noTimer;
  }

  void loggingIn(String token) {
    long hash = Hashes.ofText(token);
    expiredLogins = hash == tokenHash ? expiredLogins : 0;
    tokenHash = hash;
    mayBeToken = session.tokenSource == null || BEARER_TOKEN.matcher(token).matches();
    isEmpty = token.isEmpty();
    failedFetches = mayBeToken ? 0 : failedFetches;
  }

  /**
   * Returns whether a login was refused because the source returned nothing, or something else than
   * a token, such as an error page. The node is asked first, because in development mode it takes
   * any text.
   */
  boolean isFailedFetch(Code code, boolean atLogin) {
    return atLogin && !mayBeToken && (code == Code.BAD_TOKEN || code == Code.PROTOCOL_ERROR);
  }

  /** Returns whether the session has ended for lack of a token, so that no node knows its user. */
  boolean gotNoToken() {
    return failedFetches >= MAX_FAILED_FETCHES;
  }

  /** Counts the logins that failed with one and the same expired token, or with an error page. */
  boolean isHopeless(Code code, boolean atLogin) {
    if (isFailedFetch(code, atLogin) && !isEmpty) {
      failedFetches++;
      return gotNoToken();
    }
    return atLogin && code == Code.TOKEN_EXPIRED && ++expiredLogins >= MAX_EXPIRED;
  }

  /** Takes the {@code token_ms} of a welcome or of a result. */
  void accepted(Channel channel, Frame frame) {
    timer.cancel();
    failedFetches = 0;
    long left = frame.getLong("token_ms");
    expiresAt = Loop.now() + left;
    if (left > 0 && session.tokenSource != null) {
      askAfter(channel, left - Math.min(left / 3, MAX_MARGIN_MILLIS));
    }
  }

  void stop() {
    timer.cancel();
  }

  private void askAfter(Channel channel, long millis) {
    timer =
        session.shared.loop.after(
            Math.max(MIN_PAUSE_MILLIS, millis),
            () ->
                session.shared.fetchToken(
                    session.tokenSource, token -> renew(channel, token), why -> askAgain(channel)));
  }

  private void askAgain(Channel channel) {
    long left = expiresAt - Loop.now();
    if (channel == session.channel() && left > 0) {
      askAfter(channel, Math.min(left / 4, 15_000));
    }
  }

  private void renew(Channel channel, String token) {
    if (channel != session.channel() || token.isEmpty() || Hashes.ofText(token) == tokenHash) {
      askAgain(channel);
      return;
    }
    Call call = new Call(new Frame("renew").put("token", token)).forThisLogin();
    call.onResult =
        result -> {
          tokenHash = Hashes.ofText(token);
          accepted(channel, result);
          if (result.getInt("count") == 1) {
            session.permissionsChanged();
          }
        };
    call.onFailure =
        why -> {
          if (why.getCode() != Code.CONNECTION_LOST && channel == session.channel()) {
            session.shared.loop.report(why);
            askAgain(channel);
          }
        };
    session.calls.start(call);
  }
}
