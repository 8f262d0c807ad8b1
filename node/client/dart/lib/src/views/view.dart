import 'dart:async';

import '../api/errors.dart';
import '../core/frame.dart';
import '../core/session.dart';

/// Takes the answer to a query into a view.
typedef Answer = void Function();

/// Whether a `head` reports that the recalled messages of a deleted user have lost their author.
bool renamesAuthor(Frame head) => head.flag('recount') && head.optional('client') != null;

/// State that queries load and changes keep current.
///
/// The answer to a query may or may not include a change that arrives while the query runs. So each
/// change is applied at once, and again after the answer was taken. [apply] must therefore do no harm
/// when it runs twice. One query runs at a time, and only in a session that has caught up. It has
/// no deadline, because a slow line may need any time: it ends with its result or its connection.
abstract base class View {
  View(this.session, this.onChanged);

  static const _maxRecorded = 10000;

  final Session session;
  final void Function() onChanged;
  List<Frame>? _recorded; // during a query; null also if its answer is void
  bool _isReading = false;
  bool _isCurrent = false;

  /// Whether everything must be read again.
  bool needsReload = false;
  bool isLoaded = false;
  ImrouteException? error;

  bool get isLoading => !isLoaded && !(error?.isPermanent ?? false) && session.ended == null;

  bool get isStale => !_isCurrent || needsReload || !session.isReady;

  bool get isIdle => !_isReading;

  /// Whether a query is due, apart from [needsReload].
  bool get hasWork;

  /// Forgets the queries that are due.
  void dropWork();

  /// Makes the next queries.
  Future<Answer> read({required bool everything});

  /// Makes the queries for [preview]. All must be queued before the first `await`.
  Future<Answer> readEarly();

  /// Forgets what was loaded, and reads nothing until [reload].
  void clear();

  void apply(Frame change);

  void onChange(Frame change) {
    _recorded?.add(change);
    if ((_recorded?.length ?? 0) > _maxRecorded) {
      _recorded = null;
      needsReload = true;
    }
    apply(change);
    update();
  }

  void reload() {
    needsReload = true;
    update();
  }

  /// Keeps what was loaded only to show it, and reads nothing until [reload].
  void stop() {
    dropWork();
    needsReload = isLoaded = _isCurrent = false;
    _recorded = error = null;
  }

  /// Reports a change, and starts the queries that are due.
  void update() {
    if (!_isReading && (needsReload || hasWork)) unawaited(_readAll());
    onChanged();
  }

  /// Reads once ahead of a `sync`, whose backlog may take long. The view stays stale.
  Future<void> preview() async {
    await _query(readEarly, () {});
    onChanged();
  }

  Future<void> _readAll() async {
    _isReading = true;
    var failures = 0;
    while ((needsReload || hasWork) && await session.whenReady()) {
      if (!needsReload && !hasWork) break;
      final everything = needsReload || !_isCurrent;
      needsReload = false;
      if (everything) _isCurrent = false;
      final failure = await _query(() => read(everything: everything), () => _isCurrent = true);
      onChanged();
      failures = failure == null ? 0 : failures + 1;
      if (failure != null && !failure.isPermanent) await session.pauseAfter(failure, failures);
    }
    _isReading = false;
    onChanged();
  }

  Future<ImrouteException?> _query(Future<Answer> Function() ask, void Function() onTaken) async {
    final changes = _recorded = [];
    try {
      final take = await ask();
      if (_recorded != changes) return null;
      error = null;
      isLoaded = true;
      take();
      onTaken();
      changes.forEach(apply);
      return null;
    } on ImrouteException catch (failure) {
      if (_recorded != changes) return null;
      _isCurrent = false;
      needsReload |= !failure.isPermanent;
      if (failure.isPermanent) dropWork();
      return failure.code == Code.connectionLost ? null : error = failure;
    } finally {
      if (_recorded == changes) _recorded = null;
    }
  }
}
