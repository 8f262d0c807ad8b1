import 'dart:async';
import 'dart:math';

import '../api/errors.dart';
import '../platform/platform.dart';
import 'addresses.dart';
import 'frame.dart';
import 'link.dart';
import 'race.dart';
import 'timing.dart';

abstract interface class ConnectorListener {
  /// The next token. Throws an [ImrouteException] if there is none, with [Code.forbidden] after a
  /// logout.
  Future<String> nextToken();

  /// Whether [token] has come from the app's source, and cannot be one: it is empty, or an error page.
  bool isFailedFetch(String token);

  /// The `login` to send now.
  Fields login(String token);

  /// The error for a [welcome] that lacks what this SDK needs, or null.
  ImrouteException? refusalOf(Frame welcome);

  /// From now on, frames are sent over [link].
  void onWelcome(Link link, Frame welcome);

  /// All frames of earlier sessions were handled, and those of the session [epoch] follow.
  void onEpoch(BigInt epoch);

  void onFrame(Link link, Frame frame);

  /// A link that had a session has ended.
  void onLinkEnded(Link link);

  /// There is no session, and the next login follows.
  void onOffline(ImrouteException error);

  /// The cluster or the source of tokens has refused the client permanently.
  void onRefused(ImrouteException error);

  /// The source of tokens has kept returning something else: its user may have been signed out.
  void onNoToken(ImrouteException error);
}

/// Keeps one link logged in.
///
/// Up to three links are open. `_current` has the session. `_candidate` logs in, because there is no
/// session or its node is silent or draining. When the candidate becomes current, a former link that
/// still works is `_previous`. It is read to its end while the frames of the new one wait in
/// `_held`, so the listener gets the frames of all sessions in their order.
final class Connector implements LinkListener {
  Connector(this._dialer, this._addresses, this._listener);

  static const _dialMillis = 3000;
  static const _loginMillis = 10000;
  static const _stableMillis = 10000; // a session that lasts so long resets the pauses
  static const _drainMillis = 2000;
  static const _checkMillis = 1000;
  static const _maxHeld = 10000;
  static const _maxFailedFetches = 15;
  static const _protocolError = Code(110);

  final Dialer _dialer;
  final Addresses _addresses;
  final ConnectorListener _listener;

  bool _isRunning = false;
  Link? _current;
  String _node = '';
  int _welcomedAt = 0;
  BigInt _epoch = BigInt.zero;
  String? _drainingNode;

  Object? _attempt; // identifies the attempt in progress, from its pause on
  Timer? _attemptTimer; // its pause, and then its deadline
  Race? _race; // for the candidate
  Link? _candidate;
  String _token = '';
  bool _hasSentLogin = false;
  int _openMillis = 0; // that the last link took
  int _failures = 0;
  int _failedFetches = 0; // in a row
  int _timeouts = 0;
  int _notBefore = 0;

  Link? _previous;
  Timer? _drainTimer;
  final _held = <Frame>[];

  bool get _needsLogin => _isRunning && ((_current?.isSilent ?? true) || _drainingNode != null);

  void start() {
    _isRunning = true;
    _failures = 0;
    _plan(0);
  }

  /// Ends the session, and makes no attempt until [start]. The listener gets no further frames.
  Future<void> stop() async {
    final links = [_previous, _current].nonNulls.toList();
    final current = _current;
    _isRunning = false;
    _cancelAttempt();
    _drainTimer?.cancel();
    _held.clear();
    _previous?.close();
    _previous = _current = _drainingNode = null;
    links.forEach(_listener.onLinkEnded);
    current?.send({'type': 'bye'});
    await current?.closed.timeout(const Duration(seconds: 1), onTimeout: current.close);
  }

  /// Tests the session, and replaces an attempt that may hang in a former network.
  void checkNow() {
    _current?.ping(patience: _checkMillis);
    if (_hasSentLogin && _current != null) return; // that login may already have ended the session
    _cancelAttempt();
    _failures = 0;
    _plan(0);
  }

  /// Replaces the session with a new one.
  void restart() => _current?.fail(const ImrouteException(Code.overloaded, 'catching up again'));

  void _plan(int pause) {
    if (!_needsLogin || _attempt != null) return;
    final attempt = _attempt = Object();
    _attemptTimer = after(max(pause, _notBefore - now), () => _dial(attempt));
  }

  void _cancelAttempt() {
    _attemptTimer?.cancel();
    _endRace();
    _candidate?.close();
    _attempt = _candidate = null;
    _hasSentLogin = false;
  }

  void _endRace([Link? winner]) {
    if (_race case final race?) _addresses.onTried((race..stop(winner)).tried);
    _race = null;
    _candidate ??= winner;
  }

  Future<void> _dial(Object attempt) async {
    try {
      final token = await _listener.nextToken();
      if (attempt != _attempt) return;
      if (!_needsLogin) return _cancelAttempt();
      _token = token;
      _race = Race(
        (url) => Link(_dialer, url, this),
        plan: _addresses.upcoming(),
        known: _addresses.known()..remove(_current?.url),
        last: _addresses.last,
        timeout: _dialMillis << _timeouts,
        pause: max((2 * _openMillis).clamp(25, Race.staggerMillis), backoff(_failures)),
      );
    } on ImrouteException catch (error) {
      if (attempt != _attempt) return;
      _cancelAttempt();
      error.code == Code.forbidden ? _listener.onRefused(error) : _retry(error);
    }
  }

  /// Gives the candidate so many milliseconds.
  void _allow(Link link, int millis) {
    _attemptTimer?.cancel();
    _attemptTimer = after(millis, () => link.fail(noAnswerAt(link.url)));
  }

  void _retry(ImrouteException error) {
    _notBefore = max(_notBefore, now + error.retryAfter.inMilliseconds);
    if (_current == null) _listener.onOffline(error);
    _plan(backoff(_failures++));
  }

  @override
  void onOpen(Link link) {
    _endRace(link);
    _openMillis = now - link.dialledAt;
    if (!_needsLogin) return _cancelAttempt(); // the silent node was heard again
    _hasSentLogin = true;
    link.send({..._listener.login(_token), 'node': _drainingNode});
    _allow(link, _loginMillis << _timeouts);
  }

  @override
  void onFrame(Link link, Frame frame) {
    if (link == _candidate) {
      if (frame.type == 'waiting') _allow(link, _loginMillis + frame.integer('timeout_ms'));
      if (frame.type == 'welcome') _adopt(link, frame);
    } else if (link == _previous) {
      _awaitPrevious();
      _listener.onFrame(link, frame);
    } else if (link != _current) {
      return;
    } else if (frame.type == 'goaway') {
      _drainingNode = _node;
      _addresses.leave(link.url, frame.list('addrs'));
      _plan(backoff(_failures));
    } else if (_previous != null) {
      _held.add(frame);
      if (_held.length >= _maxHeld) _endPrevious();
    } else {
      _listener.onFrame(link, frame);
    }
  }

  void _adopt(Link link, Frame welcome) {
    if (_listener.refusalOf(welcome) case final error?) return link.fail(error);
    if (welcome.big('epoch') < _epoch) {
      return link.fail(const ImrouteException(Code.connectionLost, 'the node has an older epoch'));
    }
    _candidate = null;
    _cancelAttempt();
    _endPrevious();
    _previous = _current;
    _current = link;
    _epoch = welcome.big('epoch');
    _node = welcome.text('node');
    _welcomedAt = now;
    _timeouts = _failedFetches = 0;
    _drainingNode = null;
    _addresses.onWelcome(link.url, welcome);
    _listener.onWelcome(link, welcome);
    switch (_previous) {
      case null:
        _listener.onEpoch(_epoch);
      case Link(isSilent: true):
        _endPrevious();
      case Link():
        _awaitPrevious();
    }
  }

  void _awaitPrevious() {
    _drainTimer?.cancel();
    _drainTimer = after(_drainMillis, _endPrevious);
  }

  void _endPrevious() {
    final (previous, current) = (_previous, _current);
    if (previous == null || current == null) return;
    _previous = null;
    _drainTimer?.cancel();
    previous.close();
    _listener
      ..onLinkEnded(previous)
      ..onEpoch(_epoch);
    for (final frame in _held) {
      _listener.onFrame(current, frame);
    }
    _held.clear();
  }

  @override
  void onSilent(Link link) {
    if (link != _current) return;
    _addresses.leave(link.url, const []);
    _plan(0);
  }

  @override
  void onClose(Link link, ImrouteException error, List<String> addrs) {
    if (link == _previous) return _endPrevious();
    final wasCurrent = link == _current;
    if (wasCurrent) {
      _endPrevious();
      _current = null;
      _drainingNode = null; // it may come back under its name, and be the only one
      if (now - _welcomedAt >= _stableMillis) _failures = 0;
      _listener.onLinkEnded(link);
    } else if (link == _candidate || (_race?.has(link) ?? false)) {
      if (_race?.survives(link, error) ?? false) return;
      if (link == _candidate) _addresses.shunned.add(link.url);
      // That doubles the next time-out, for slow lines.
      if (error.code == Code.loginTimeout) _timeouts = min(_timeouts + 1, 2);
      error = _race?.failure ?? error;
      _cancelAttempt();
    } else {
      return;
    }
    // Even such a text goes to the node, because in development mode it accepts any.
    final mayBeAboutToken = !wasCurrent && [Code.badToken, _protocolError].contains(error.code);
    final isFailedFetch = mayBeAboutToken && _listener.isFailedFetch(_token);
    if (!_listener.isFailedFetch(_token)) _failedFetches = 0;
    if (isFailedFetch && ++_failedFetches >= _maxFailedFetches) return _listener.onNoToken(error);
    if (!isFailedFetch && _isFinal(error, link.url)) return _listener.onRefused(error);
    if (error.code.retryClass == RetryClass.retryHere && addrs.isEmpty) {
      _addresses.stay(link.url);
    } else {
      _addresses.leave(link.url, addrs);
    }
    if (wasCurrent && addrs.isNotEmpty) _addresses.shunned.add(link.url);
    _retry(error);
  }

  bool _isFinal(ImrouteException error, Uri url) =>
      error.code == Code.badToken
          ? !_addresses.hasUntriedAfterBadToken(url)
          : error.isPermanent && error.code != Code.superseded;
}
