import 'dart:async';
import 'dart:math';

import '../api/errors.dart';
import '../api/message.dart';
import '../api/options.dart';
import '../api/recipient.dart';
import '../api/results.dart';
import '../api/storage.dart';
import '../platform/platform.dart';
import 'addresses.dart';
import 'calls.dart';
import 'connector.dart';
import 'event_queue.dart';
import 'frame.dart';
import 'hash.dart';
import 'link.dart';
import 'live.dart';
import 'memberships.dart';
import 'owner.dart';
import 'receipts.dart';
import 'receiver.dart';
import 'renewal.dart';
import 'rest.dart';
import 'resume.dart';
import 'saved.dart';
import 'services.dart';
import 'sync.dart';
import 'timing.dart';
import 'watches.dart';

/// The arguments of a client, as its constructor documents them.
typedef Options =
    ({
      List<String> urls,
      String id,
      TokenSource? token,
      String? tenant,
      CatchUp? catchUp,
      Storage? storage,
      String? authorities,
      bool returnIfFree,
      bool resume,
      void Function(bool gap)? onResume,
      Duration timeout,
      Duration restAfter,
    });

const _minRevision = 6; // of the protocol

/// The state of one client across its logins. It gives each frame to the part that handles it.
final class Session implements ConnectorListener {
  Session(this._options)
    : calls = Calls(_options.timeout),
      events = EventQueue(_options.catchUp != null),
      saved = Saved(_options.storage, _options.tenant, _options.id) {
    _connector = Connector(Dialer(_options.authorities), Addresses(_options.urls), this);
    _welcomed.future.ignore(); // the app need not wait for it
  }

  static const _tokenTimeout = Duration(seconds: 30);

  /// The characters that RFC 6750 allows.
  static final _bearerToken = RegExp(r'^[\w.~+/=-]+$');

  final Options _options;
  final Calls calls;
  final EventQueue events;
  final Saved saved;
  final instance = randomNumber();
  late final Connector _connector;
  late final sync = Sync(this, _options.catchUp);
  late final memberships = Memberships(this);
  late final services = Services(this);
  late final watches = Watches(this);
  late final resume = _options.resume ? Resume(this, _options.onResume) : null;
  late final _receiver = Receiver(this);
  late final rest = Rest(_options.restAfter, onRest: _rest, onWake: _wake);
  late final state = Live<ClientState>(() => _state);

  final _welcomed = Completer<void>();
  final _done = Completer<ImrouteException>();
  final _pauses = <Completer<void>>{};
  Completer<void> _ready = Completer();
  ClientState _state = const Connecting();
  Link? _link;
  int _attempt = 0;
  String _token = '';
  Renewal? _renewal;

  /// The last one, or an empty frame.
  Frame welcome = Frame(const {});
  ImrouteException? ended;

  /// Completes when the storage was read, or has failed.
  late final Future<void> restored;
  bool isRestored = false;

  String get id => welcome.optional('client') ?? _options.id;

  /// Like [id], but before the first login it is that of the last run.
  String get ownerId => saved.owner?.id ?? id;

  String get user => userOf(ownerId);

  String get tenant => saved.owner?.tenant ?? _options.tenant ?? '';

  bool get hasLoggedIn => welcome.type.isNotEmpty;

  bool get isOnline => _link != null;

  /// Whether there is a session that has caught up.
  bool get isReady => isOnline && !sync.isRunning;

  Future<void> get welcomed => _welcomed.future;

  Future<ImrouteException> get done => _done.future;

  /// Reads the storage, and then connects.
  void start() => restored = _restore().onError<ImrouteException>((error, _) => onRefused(error));

  Future<void> _restore() async {
    final entries = await saved.load(events.report);
    sync.restore(entries[Saved.position]);
    sync.views.restore(entries);
    isRestored = true;
    if (ended == null && !rest.isResting) _connector.start();
  }

  /// Makes a call for the app, which wakes a resting client.
  Future<Frame> call(Call call) => rest.during(calls.add(call));

  /// Reports the failure of work that no call of the app waits for.
  void inBackground(Future<void> work) =>
      unawaited(work.onError<ImrouteException>((error, _) => events.report(error)));

  Future<bool> whenOnline() => _when(() => isOnline);

  Future<bool> whenReady() => _when(() => isReady);

  /// Completes with true once [condition] holds, and with false at the end.
  Future<bool> _when(bool Function() condition) async {
    while (ended == null && !condition()) {
      await _ready.future;
    }
    return ended == null;
  }

  /// Waits [millis], or until [wake] completes, a session begins, or the client rests or ends.
  Future<void> pause(int millis, [Completer<void>? wake]) async {
    if (ended != null) return;
    final pause = wake ?? Completer();
    final timer = after(millis, pause.completeOnce);
    _pauses.add(pause);
    await pause.future;
    _pauses.remove(pause);
    timer.cancel();
  }

  Future<void> pauseAfter(ImrouteException error, int failures) =>
      pause(max(backoff(failures + 1), error.retryAfter.inMilliseconds));

  /// Sends a `join`, `watch` or `sync` of this session until it succeeds or is refused.
  Future<void> establish(
    Fields fields, {
    required void Function(ImrouteException) onRefused,
    void Function()? onSent,
    void Function(Frame result)? onSuccess,
    void Function()? onRetry,
    bool Function()? isWanted,
  }) async {
    final link = _link;
    bool applies() => _link == link && (isWanted?.call() ?? true);
    for (var failures = 0; applies(); failures++) {
      try {
        await calls.add(Call(fields, onLoss: OnLoss.cancel, onSent: onSent, onSuccess: onSuccess));
        return;
      } on ImrouteException catch (error) {
        if (!applies()) return;
        final goesOnAtNode = fields['type'] == 'sync' && error.code == Code.unavailable;
        if (error.isPermanent || goesOnAtNode) return onRefused(error);
        onRetry?.call();
        await pauseAfter(error, failures);
      }
    }
  }

  void checkNow() => _connector.checkNow();

  void restart() => _connector.restart();

  void setInBackground(bool value) {
    if (value == rest.isInBackground) return;
    _link?.ping(fields: {value ? 'background' : 'foreground': true});
    rest.isInBackground = value;
    value ? sync.views.save() : checkNow();
  }

  void _rest() {
    unawaited(_connector.stop());
    _interruptPauses();
    _enter(const Resting());
  }

  void _wake() {
    _enter(const Connecting());
    if (isRestored) _connector.start();
  }

  Future<void> close() async {
    events.close(discard: true);
    _end(const ImrouteException(Code.bye, 'the client is closed'));
    await done;
  }

  void _end(ImrouteException reason) {
    if (ended != null) return;
    ended = reason;
    sync.views.save();
    calls.end(reason);
    rest.end();
    watches.end();
    events.close(discard: false);
    _enter(Ended(reason));
    state.close();
    _interruptPauses();
    onSynced();
    if (!_welcomed.isCompleted) _welcomed.completeError(reason);
    _done.complete(_connector.stop().then((_) => saved.idle).then((_) => reason));
  }

  void _enter(ClientState next) {
    _state = next;
    state.invalidate();
    sync.views.onStateChanged();
  }

  void _interruptPauses() {
    for (final pause in _pauses) {
      pause.completeOnce();
    }
  }

  void onSynced() {
    _ready.complete();
    _ready = Completer();
  }

  void onPermissionsChanged() {
    if (!isOnline) return;
    watches.restore();
    sync.views.reload();
  }

  @override
  Future<String> nextToken() async {
    try {
      return await Future<String>.sync(_options.token ?? () => '').timeout(_tokenTimeout);
    } on Object catch (error) {
      if (error case ImrouteException(code: Code.forbidden)) rethrow; // a logout
      throw ImrouteException(Code.internal, 'the source of tokens: $error');
    }
  }

  @override
  bool isFailedFetch(String token) =>
      _options.token != null && !_bearerToken.hasMatch(token.trim());

  @override
  Fields login(String token) => {
    'type': 'login',
    'version': 1,
    'client': _options.id,
    'instance': instance,
    'attempt': '${++_attempt}',
    'token': _token = token,
    'tenant': _options.tenant,
    'if_free': _options.returnIfFree && _welcomed.isCompleted,
    'progress': true,
    'receipts': true,
    'keep': sync.isWanted,
    'resume': _options.resume,
  };

  @override
  ImrouteException? refusalOf(Frame welcome) {
    final node = welcome.text('node');
    if (welcome.integer('revision') < _minRevision) {
      const remedy = 'upgrade the cluster to 0.10.0 or later';
      return ImrouteException(Code.refused, 'node $node is too old for this SDK: $remedy');
    }
    if (resume == null || welcome.flag('resume')) return null;
    // A node leaves out resume while it ends its incarnation, so that is not final.
    return ImrouteException(Code.unavailable, 'node $node cannot resume sessions at present');
  }

  @override
  void onWelcome(Link link, Frame welcome) {
    final mayReadEarly = _link?.isSilent ?? true; // a move has little to catch up
    link.receipts = Receipts(link, events);
    this.welcome = welcome;
    _link = null; // nothing may be sent before the owner is known
    _takeOwner();
    _link = link;
    _renewal?.cancel();
    _renewal = Renewal(this, _token, welcome.integer('token_ms'));
    if (rest.isInBackground) link.ping(fields: {'background': true});
    calls.resume(link, welcome, () {
      memberships.restore();
      resume?.onWelcome();
      watches.restore();
      sync.start(mayReadEarly: mayReadEarly);
    });
    _enter(Connected(welcome.text('node')));
    _welcomed.completeOnce();
    _interruptPauses();
    onSynced();
  }

  void _takeOwner() {
    final owner = Owner(welcome.text('tenant'), id);
    final former = saved.owner;
    final isOther = former != null && !former.matches(owner);
    if (former?.id != id || owner.tenant != former?.tenant) {
      saved.owner = owner;
      sync.onOwner(isOther: isOther);
    }
    sync.views.onLogin(isOtherOwner: isOther);
  }

  @override
  void onEpoch(BigInt epoch) {
    _receiver.epoch = epoch;
    sync.onEpoch();
    if (_link case final link?) resume?.onEpoch(link);
  }

  @override
  void onFrame(Link link, Frame frame) {
    switch (frame.type) {
      case 'deliver':
        _receiver.onDeliver(link, frame);
      case 'result':
        calls.onResult(link, frame);
      case 'resume':
        resume?.onAnswer(frame);
      case 'entry':
        calls.onPart(link, frame.text('re'), frame);
      case 'head' || 'roster' || 'reactions' || 'blocked' when frame.optional('id') != null:
        calls.onPart(link, frame.text('id'), frame);
      case 'presence':
        watches.onPresence(frame);
      case 'members':
        watches.onMembers(frame);
      case 'leave' when frame.text('kind') != 'group':
        memberships.onLeave(frame);
      case 'reset':
        sync.onReset(frame);
      case 'head' || 'mark' || 'recall' || 'leave' || 'room' || 'prefer':
      case _ when revisionTypes.contains(frame.type):
        sync.onChange(frame);
    }
  }

  @override
  void onLinkEnded(Link link) {
    if (link == _link) {
      _link = null;
      _renewal?.cancel();
    }
    calls.onLinkEnded(link);
  }

  @override
  void onOffline(ImrouteException error) => _enter(Connecting(error));

  @override
  void onRefused(ImrouteException error) {
    final isShutOut = [Code.kicked, Code.forbidden, Code.badToken].contains(error.code);
    if (isShutOut && ended == null) sync.views.onShutOut();
    _end(error);
  }

  @override
  void onNoToken(ImrouteException error) => _end(error);
}
