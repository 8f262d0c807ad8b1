import 'dart:async';

import '../api/errors.dart';
import '../core/frame.dart';
import '../core/session.dart';

/// State that queries load and changes keep current.
///
/// The answer to a query may or may not include a change that arrives while the query runs. So each
/// change is applied at once, and again after the answer was taken. [apply] must therefore do no harm
/// when it runs twice. One query runs at a time, and only in a session that has caught up.
abstract base class View {
  View(this.session, this.onChanged);

  static const _maxRecorded = 10000;

  final Session session;
  final void Function() onChanged;
  List<Frame>? _recorded; // during a query; null also if its answer is void
  bool _isReading = false;

  /// Whether everything must be read again.
  bool isStale = false;
  bool isLoaded = false;
  ImrouteException? error;

  bool get isLoading => !isLoaded && !(error?.isPermanent ?? false) && session.ended == null;

  bool get isIdle => !_isReading;

  /// Whether a query is due, apart from [isStale].
  bool get hasWork;

  /// Forgets the queries that are due.
  void dropWork();

  /// Makes the next queries, and returns the function that takes their answer.
  Future<void Function()> read({required bool everything});

  void apply(Frame change);

  void onChange(Frame change) {
    _recorded?.add(change);
    if ((_recorded?.length ?? 0) > _maxRecorded) reload();
    apply(change);
    update();
  }

  void reload() {
    isStale = true;
    _recorded = null;
    update();
  }

  /// Forgets what was loaded, and reads nothing until [reload].
  void clear() {
    dropWork();
    isStale = isLoaded = false;
    _recorded = error = null;
  }

  /// Reports a change, and starts the queries that are due.
  void update() {
    if (!_isReading && (isStale || hasWork)) unawaited(_readAll());
    onChanged();
  }

  Future<void> _readAll() async {
    _isReading = true;
    var failures = 0;
    while ((isStale || hasWork) && await session.whenReady()) {
      if (!isStale && !hasWork) break;
      final failure = await _readOnce();
      onChanged();
      failures = failure == null ? 0 : failures + 1;
      if (failure != null && !failure.isPermanent) await session.pauseAfter(failure, failures);
    }
    _isReading = false;
    onChanged();
  }

  Future<ImrouteException?> _readOnce() async {
    final changes = _recorded = [];
    final everything = isStale || !isLoaded;
    isStale = false;
    if (everything) dropWork();
    try {
      final take = await read(everything: everything);
      if (_recorded != changes) return null;
      take();
      isLoaded = true;
      changes.forEach(apply);
      return error = null;
    } on ImrouteException catch (failure) {
      if (_recorded != changes) return null;
      isStale = !failure.isPermanent;
      dropWork();
      return error = failure;
    } finally {
      _recorded = null;
    }
  }
}
