import 'dart:async';

import '../api/errors.dart';
import '../api/events.dart';
import '../api/message.dart';
import '../api/options.dart';
import '../api/recipient.dart';
import 'frame.dart';
import 'saved.dart';
import 'session.dart';

/// Gets what the list, the threads and the outbox need to know of the sessions.
abstract interface class ViewListener {
  /// Whether the app uses the views.
  bool get isStarted;

  /// Takes the entries of the storage, before the first login.
  void restore(Map<String, Frame> entries);

  /// The app may be stopped soon.
  void save();

  void onLogin({required bool isOtherOwner});

  void onStateChanged();

  void onChange(Frame change);

  /// A `sync` with a backlog is about to be queued.
  void readEarly();

  /// Changes may have been missed.
  void reload();

  /// What is shown is void.
  void onReset();

  /// The cluster refuses the user, who may be deleted. No recall would reach saved views.
  void onShutOut();
}

/// Asks each session for the stored changes after the position, and turns them into events.
///
/// `_position` is that of the last change in the queue of events. The saved position follows it as
/// the app handles them. If the queue is full, the position stops, and all later changes are skipped
/// until the app has caught up and a new session asks for them again. The views need no backlog, so
/// a client whose events nobody wants asks for none.
final class Sync {
  Sync(this._session, this._catchUp)
    : _position = _catchUp?.since ?? BigInt.zero,
      _fromNow = _catchUp?.fromNow ?? true;

  final Session _session;
  final CatchUp? _catchUp;
  BigInt _position;
  bool _fromNow;
  bool _isSkipping = false;
  BigInt? _handled; // the position to save
  bool _isSaveQueued = false;
  late final ViewListener views;

  /// Whether this session's `sync` still waits for its result.
  bool isRunning = false;

  bool get isWanted => _catchUp != null || views.isStarted;

  void restore(Frame? saved) {
    if (saved?.optional('at') == null) return;
    _handled = saved?.big('at');
    if (_catchUp != null) _position = _catchUp.since ?? _handled!;
  }

  /// Saves the owner. The position of a former one does not count.
  void onOwner({required bool isOther}) {
    if (isOther) {
      _handled = null;
      _position = _catchUp?.since ?? BigInt.zero;
    }
    _isSaveQueued = false; // that write names the former owner
    _save(_handled);
  }

  /// Tells the views of a change by this client, which the node does not send back.
  void onOwnChange(Fields change) => views.onChange(Frame(change));

  void onEpoch() => _isSkipping = false;

  void start({bool mayReadEarly = false}) {
    if (!isWanted) return;
    isRunning = true;
    final wantsBacklog = _session.events.mayBeWanted;
    if (!wantsBacklog) _position = BigInt.zero; // a restore may have lowered the numbers
    final isNew = _position == BigInt.zero;
    if (mayReadEarly && !isNew) views.readEarly();
    final fields = {
      'type': 'sync',
      'keep': true,
      'first': '1',
      'at': isNew ? null : _position,
      'from_now': isNew && (_fromNow || !wantsBacklog),
      'limit': _catchUp?.limit,
      'revision': 3, // all kinds of revisions, and the data of messages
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
    views.reload();
    _session.onSynced();
  }

  void onReset(Frame reset) {
    _fromNow = false;
    _advance(reset.big('at'), const PositionReset());
    views.onReset();
  }

  /// Takes a frame about a stored conversation.
  void onChange(Frame change) {
    final at = change.type == 'head' ? BigInt.zero : change.big('at');
    if (at > BigInt.zero && at <= _position) return;
    // The views are read again after the sync.
    if (!isRunning) views.onChange(change);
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
  void _save(BigInt? at) {
    _handled = at;
    if (_isSaveQueued) return;
    _isSaveQueued = true;
    Fields take() {
      _isSaveQueued = false;
      return {'at': _handled};
    }

    _session.inBackground(_session.saved.write(Saved.position, take));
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
