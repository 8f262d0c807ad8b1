import 'dart:async';

import '../api/errors.dart';
import '../api/events.dart';
import '../api/message.dart';
import '../api/options.dart';
import '../api/recipient.dart';
import 'frame.dart';
import 'session.dart';

/// Gets the changes that keep the list and the threads current.
abstract interface class ChangeListener {
  void onChange(Frame change);

  /// Changes may have been missed. After a `reset`, what is shown is void too.
  void reload({required bool isVoid});
}

/// Asks each session for the stored changes after the position, and turns them into events.
///
/// `_position` is that of the last change in the queue of events. The saved position follows it as
/// the app handles them. If the queue is full, the position stops, and all later changes are skipped
/// until the app has caught up and a new session asks for them again.
final class Sync {
  Sync(this._session, this._catchUp)
    : _position = _catchUp?.since ?? BigInt.zero,
      _fromNow = _catchUp?.fromNow ?? true;

  final Session _session;
  final CatchUp? _catchUp;
  BigInt _position;
  bool _fromNow;
  bool _isSkipping = false;
  BigInt? _unsaved;
  ChangeListener? _views;

  /// Whether this session's `sync` still waits for its result.
  bool isRunning = false;

  bool get isWanted => _catchUp != null || _views != null;

  void restore(Frame? saved) {
    if (saved != null && _catchUp != null) _position = _catchUp.since ?? saved.big('at');
  }

  void attach(ChangeListener views) {
    final wasWanted = isWanted;
    _views = views;
    if (!wasWanted && _session.isOnline) start();
  }

  /// Tells the views of a change by this client, which the node does not send back.
  void onOwnChange(Fields change) => _views?.onChange(Frame(change));

  void reloadViews() => _views?.reload(isVoid: false);

  void onEpoch() => _isSkipping = false;

  void start() {
    if (!isWanted) return;
    isRunning = true;
    final isNew = _position == BigInt.zero;
    final revision = _session.welcome.integer('revision');
    final fields = {
      'type': 'sync',
      'keep': true,
      'first': '1',
      'at': isNew ? null : _position,
      'from_now': isNew && _fromNow,
      'limit': _catchUp?.limit,
      'revision': revision < 2 ? null : revision.clamp(2, 3),
      'recount': true,
    };
    unawaited(_session.establish(fields, onSuccess: _onResult, onRefused: _onRefused));
  }

  void _onResult(Frame result) {
    if (!_isSkipping && result.big('at') > _position) _advance(result.big('at'), null);
    _finish();
  }

  void _onRefused(ImrouteException error) {
    // After "unavailable", the node continues by itself.
    if (error.code != Code.unavailable) _session.events.report(error);
    _finish();
  }

  void _finish() {
    isRunning = false;
    reloadViews();
    _session.onSynced();
  }

  void onReset(Frame reset) {
    _fromNow = false;
    _advance(reset.big('at'), const PositionReset());
    _views?.reload(isVoid: true);
  }

  /// Takes a frame about a stored conversation.
  void onChange(Frame change) {
    final at = change.type == 'head' ? BigInt.zero : change.big('at');
    if (at > BigInt.zero && at <= _position) return;
    // The views are read again after the sync.
    if (!isRunning) _views?.onChange(change);
    if (_isSkipping) return;
    if (_session.events.isFull) {
      _isSkipping = true;
      _session.events.add(null, onHandled: () => _isSkipping ? _session.restart() : null);
    } else if (at > BigInt.zero) {
      _advance(at, _eventOf(change), size: change.payload.size);
    } else {
      _session.events.add(_eventOf(change));
    }
  }

  void _advance(BigInt at, ClientEvent? event, {int size = 0}) {
    _position = at;
    _session.events.add(event, size: size, onHandled: _catchUp == null ? null : () => _save(at));
  }

  /// Positions that are handled during a write share the next one.
  void _save(BigInt at) {
    final isQueued = _unsaved != null;
    _unsaved = at;
    if (isQueued) return;
    Fields take() {
      final fields = {'at': _unsaved};
      _unsaved = null;
      return fields;
    }

    _session.inBackground(_session.saved.write('position', take));
  }

  ClientEvent _eventOf(Frame change) {
    if (change.type == 'deliver') return MessageReceived(messageOf(change, _session.user));
    final (peer, seq) = (peerOf(change, _session.user), change.big('seq'));
    final from = change.optional('client') ?? change.text('from');
    return switch (change.type) {
      'mark' => MessagesRead(peer, seq, from),
      'recall' when change.optional('first') != null => MessagesDeleted(peer, seq, from),
      'recall' => MessageRecalled(peer, seq, from),
      final type when revisionTypes.contains(type) => MessageRevised(
        peer,
        seq,
        from,
        change.flag('end') ? RevisionKind.end : RevisionKind.values.byName(type),
        text: change.payload.text,
        key: change.text('key'),
        count: change.integer('count'),
      ),
      _ => ConversationChanged(peer),
    };
  }
}
