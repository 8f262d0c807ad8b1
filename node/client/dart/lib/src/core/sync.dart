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
/// a client whose events nobody wants asks for none. After a change at which the app has failed, the
/// saved position stops, so that the next start brings that change again.
final class Sync {
  Sync(this._session, this._catchUp)
    : _position = _catchUp?.since ?? BigInt.zero,
      _fromNow = _catchUp?.fromNow ?? true;

  static const _newDeviceLimit = 100; // messages of each conversation, as the node's default

  final Session _session;
  final CatchUp? _catchUp;
  BigInt _position;
  bool _fromNow;
  bool _hasSynced =
      false; // so the device is not new, even if an empty store left its position at 0
  bool _isFirstSync = false; // of a new device, and it has no result yet
  bool _isSkipping = false;
  bool _hasAppFailed = false;
  BigInt? _handled; // the position to save
  bool _isSaveQueued = false;
  late final ViewListener views;

  /// Whether this session's `sync` still waits for its result.
  bool isRunning = false;

  /// Whether it has not even been sent.
  bool isQueued = false;

  bool get isWanted => _catchUp != null || views.isStarted;

  void restore(Frame? saved) {
    if (saved?.optional('at') == null) return;
    _handled = saved?.big('at');
    if (_catchUp == null) return;
    _position = _catchUp.since ?? _handled!;
    _hasSynced = _catchUp.since == null;
  }

  /// Saves the owner. The position of a former one does not count.
  void onOwner({required bool isOther}) {
    if (isOther) {
      _handled = null;
      _hasSynced = _hasAppFailed = false;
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
    isRunning = isQueued = true;
    final wantsBacklog = _session.events.mayBeWanted;
    if (!wantsBacklog) _position = BigInt.zero; // a restore may have lowered the numbers
    final isNew = _position == BigInt.zero && !(_hasSynced && wantsBacklog);
    final fromNow = isNew && (_fromNow || !wantsBacklog);
    // After an interruption, the position of a new device is that of an old message.
    final isContinued = _isFirstSync && !isNew;
    if (isNew) _isFirstSync = !fromNow;
    if (mayReadEarly && !isNew) views.readEarly();
    final fields = {
      'type': 'sync',
      'keep': true,
      'first': '1',
      if (_position > BigInt.zero) 'at': _position else if (!isNew) 'after': '1',
      'from_now': fromNow,
      'limit': _catchUp?.limit ?? (isContinued ? _newDeviceLimit : null),
      'revision': 3, // all kinds of revisions, and the data of messages
      'recount': true,
    };
    unawaited(
      _session.establish(fields, onSent: _onSent, onSuccess: _onResult, onRefused: _onRefused),
    );
    if (fromNow) _beginAtLogin();
  }

  /// If the result gets lost, a second `sync` from now would skip what was stored in between.
  void _beginAtLogin() {
    final first = _session.welcome.big('first');
    if (first == BigInt.zero) return;
    _advance(first - BigInt.one, null);
    _hasSynced = true;
  }

  void _onSent() {
    isQueued = false;
    _session.resume?.askIfDue();
  }

  void _onResult(Frame result) {
    final at = result.big('at');
    if (!_isSkipping && (at > _position || at == _position && !_hasSynced)) _advance(at, null);
    _hasSynced |= !_isSkipping;
    _finish();
  }

  void _onRefused(ImrouteException error) {
    // After "unavailable", the node continues by itself.
    if (error.code != Code.unavailable) _session.events.report(error);
    _finish();
  }

  void _finish() {
    isRunning = _isFirstSync = false;
    views.reload();
    _session.onSynced();
  }

  void onReset(Frame reset) {
    _fromNow = _hasSynced = false;
    _advance(reset.big('at'), const PositionReset());
    views.onReset();
  }

  /// Takes a frame about a stored conversation.
  void onChange(Frame change) {
    final at = change.type == 'head' ? BigInt.zero : change.big('at');
    if (at > BigInt.zero && at <= _position) return;
    // The views are read again after the sync.
    if (!isRunning) views.onChange(change);
    if (!_isSkipping && _session.events.isFull) {
      _isSkipping = true;
      _session.events.add(null, onHandled: () => _isSkipping ? _session.restart() : null);
    }
    if (_isSkipping) {
      // The next sync does not cover a group that the client has only joined.
      final isJoined = _session.memberships.has(peerOf(change, _session.user));
      if (isJoined) _session.resume?.report(gap: true);
    } else if (at > BigInt.zero) {
      _advance(at, _eventOf(change), size: change.payload.size);
    } else {
      _session.events.add(_eventOf(change));
    }
  }

  void _advance(BigInt at, ClientEvent? event, {int size = 0}) {
    _position = at;
    void onHandled() {
      if (_catchUp != null && !_hasAppFailed) _save(at);
    }

    _session.events.add(
      event,
      size: size,
      onHandled: onHandled,
      onFailed: () => _hasAppFailed = true,
    );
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
