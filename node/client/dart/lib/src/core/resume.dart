import 'dart:async';

import '../platform/platform.dart';
import 'frame.dart';
import 'link.dart';
import 'session.dart';

/// Lets each new session ask for the messages to many that the client has missed.
///
/// The ticket names a place in what the node has written, and the count says how far the client has
/// read from there. Only an answer replaces them, so a return that breaks before its answer is simply
/// repeated. The node cannot know of a gap that no ticket covers, so the client reports that itself.
final class Resume {
  Resume(this._session, this._onResume);

  static const _toMany = {'group', 'all', 'others', 'prefix'};

  final Session _session;
  final void Function(bool gap)? _onResume;
  Link? _unasked; // the session that has yet to send its request
  String? _ticket;
  int _received = 0;
  int _stored = 0;
  int _sessions = 0;
  bool _isGapQueued = false;

  void onWelcome() {
    _sessions++;
    _unasked = null;
  }

  /// The new session has sent its joins, and the former one is read to its end.
  void onEpoch(Link link) {
    _unasked = link;
    askIfDue();
  }

  /// The request must follow the `sync`, which waits while the views read ahead of its backlog.
  void askIfDue() {
    if (_session.sync.isQueued) return;
    _unasked?.send({
      'type': 'resume',
      'ticket': _ticket,
      if (_ticket != null) 'received': '$_received',
      if (_ticket != null) 'count': _stored + 1,
    });
    _unasked = null;
  }

  /// Returns whether [deliver] is a message to many.
  bool count(Frame deliver) {
    final isCovered = _toMany.contains(deliver.text('kind'));
    if (isCovered) deliver.optional('at') == null ? _received++ : _stored++;
    return isCovered;
  }

  /// The node may also send an answer unasked.
  void onAnswer(Frame answer) {
    final gap = answer.flag('gap') || _ticket == null && _sessions > 1;
    if (gap || _ticket != null) report(gap: gap);
    _ticket = answer.optional('ticket');
    _received = 0;
    _stored = 0;
  }

  /// Calls the app after the events that wait. A gap that still waits there covers later ones.
  void report({required bool gap}) {
    if (_isGapQueued) return;
    _isGapQueued = gap;
    void call() {
      if (gap) _isGapQueued = false;
      if (_onResume != null) {
        Zone.current.runUnaryGuarded(_onResume, gap);
      } else if (gap && _session.events.mayBeWanted) {
        warn('${_session.id} may have missed messages; pass onResume to reload the state');
      }
    }

    _session.events.add(null, onHandled: call);
  }
}
