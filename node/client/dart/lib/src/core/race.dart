import 'dart:async';
import 'dart:math';

import '../api/errors.dart';
import 'link.dart';
import 'timing.dart';

/// Opens one link, at whichever of several addresses answers first.
///
/// The next address is dialled when the previous one fails or stays silent. A WebSocket does not show
/// whether a silent address is dead or busy with the handshake. So a silent dial is never repeated,
/// and only [_maxDials] run at once, beside one to [last].
final class Race {
  Race(
    this._dial, {
    required this.plan,
    required this.known,
    required this.last,
    required this.timeout,
    required this.pause,
  }) : _isInTurn = _races.length >= _maxRaces {
    _startNext();
    _races.add(this);
    if (!_isInTurn && known.contains(last)) _planRedial();
  }

  static const staggerMillis = 250;
  static const _maxDials = 3;
  static const _maxRaces = 256;
  static const _isBrowser = bool.fromEnvironment('dart.library.js_interop');

  /// The races that run in this isolate. When thousands of its clients return at once, it is so late
  /// that every address seems silent, and each further dial would make it later still. So a race that
  /// begins beside [_maxRaces] others dials in turn.
  static final _races = <Race>{};

  final Link Function(Uri url) _dial;
  final List<Uri> plan;

  /// Once an address is silent, these come before the rest of the plan.
  final List<Uri> known;

  /// The address of the last session. Its node may be restarting, so it is dialled again and again
  /// beside the others, after [pause] milliseconds or more.
  final Uri? last;

  /// It grows with each failed login, and then delays all addresses, so that an overloaded cluster
  /// gets fewer dials at once.
  final int pause;

  /// The milliseconds for each address.
  final int timeout;

  /// The winner, and the addresses whose dials have failed.
  final tried = <Uri>{};

  /// The first failure that is no time-out.
  ImrouteException? failure;

  final bool _isInTurn;
  final _running = <Link, Timer>{};
  final int _began = now;
  Link? _newest;
  Timer? _tick;
  Timer? _redial;

  bool has(Link link) => _running.containsKey(link);

  bool _isDialling(Uri url) => _running.keys.any((link) => link.url == url);

  void _startNext() {
    _tick?.cancel();
    if (!_isInTurn) _tick = after(max(staggerMillis, pause), _stalled);
    plan.removeWhere((url) => tried.contains(url) || _isDialling(url));
    final isFull = _running.keys.where((link) => link.url != last).length >= _maxDials;
    if (plan.isNotEmpty && !isFull) _newest = _start(plan.first);
  }

  void _stalled() {
    plan.insertAll(0, known);
    known.clear();
    _startNext();
  }

  /// The pause grows, so that a node is found within a fifth of the time that it was away. In a
  /// browser it doubles, because Chromium delays all WebSockets of a page after many have failed.
  void _planRedial() {
    final age = now - _began;
    _redial = after(max(pause, _isBrowser ? staggerMillis + age : age ~/ 5), () {
      _planRedial();
      if (last case final url? when !_isDialling(url)) _start(url);
    });
  }

  Link _start(Uri url) {
    final link = _dial(url);
    _running[link] = after(timeout, () {
      if (url == last) _redial?.cancel();
      link.fail(noAnswerAt(url));
    });
    return link;
  }

  /// Notes a failure, and returns whether the race goes on.
  bool survives(Link failed, ImrouteException error) {
    tried.add(failed.url);
    if (error.code != Code.loginTimeout) failure ??= error;
    _running.remove(failed)?.cancel();
    // The successor of any other has started already.
    if (failed == _newest || _running.isEmpty) _startNext();
    return _running.isNotEmpty;
  }

  /// Closes all links but that of the [winner].
  void stop([Link? winner]) {
    _races.remove(this);
    _tick?.cancel();
    _redial?.cancel();
    for (final MapEntry(key: link, value: deadline) in _running.entries) {
      deadline.cancel();
      if (link != winner) link.close();
    }
    if (winner != null) tried.add(winner.url);
  }
}

ImrouteException noAnswerAt(Uri url) =>
    ImrouteException(Code.loginTimeout, 'the node did not answer at ${url.authority}');
