import 'dart:async';
import 'dart:collection';

import '../api/errors.dart';
import '../api/events.dart';
import 'event_stream.dart';

typedef _Entry =
    ({ClientEvent? event, int size, void Function()? onHandled, void Function()? onFailed});

/// Hands events to the app, one at a time.
///
/// An event counts as handled once each listener has got it and none is paused. `await for` pauses
/// its subscription while its body runs, so the acknowledgement and the position wait for that body.
///
/// An event at which a listener fails is not handled. If events wait for a listener and none is left,
/// the next listener gets it again. Otherwise its `onFailed` runs in place of `onHandled`.
final class EventQueue {
  /// With [_waitsForListener], events are kept while nobody listens. Otherwise they are dropped.
  EventQueue(this._waitsForListener);

  static const _maxBytes = 16 << 20;
  static const _overhead = 512; // of an event, in bytes

  final bool _waitsForListener;
  final _entries = Queue<_Entry>();
  final _listeners = <MultiStreamController<ClientEvent>>{};
  final _busy = <MultiStreamController<ClientEvent>>{}; // with the event of _handling
  _Entry? _handling;
  bool _hasFailed = false; // at that event
  bool _isAbandoned = false; // all listeners have left since it began, though others may have come
  int _bytes = 0;
  bool _isScheduled = false;
  bool _isClosed = false;
  bool _hadListener = false;

  late final Stream<ClientEvent> stream = EventStream(
    _open(failsByLeaving: true),
    _open(failsByLeaving: false),
    () => _hasFailed = true,
  );

  Stream<ClientEvent> _open({required bool failsByLeaving}) => Stream.multi((listener) {
    _listeners.add(listener);
    _hadListener = true;
    listener
      ..onResume = () {
        _busy.remove(listener);
        _schedule();
      }
      ..onCancel = () {
        if (_busy.remove(listener) && failsByLeaving) _hasFailed = true;
        _listeners.remove(listener);
        _isAbandoned |= _listeners.isEmpty;
        _schedule();
      };
    _schedule();
  }, isBroadcast: true);

  bool get isWanted => _waitsForListener || _listeners.isNotEmpty;

  /// An app that has listened once may do so again at any moment.
  bool get mayBeWanted => _waitsForListener || _hadListener;

  bool get isFull => _bytes >= _maxBytes;

  /// Without [event], [onHandled] runs after all earlier events were handled.
  void add(
    ClientEvent? event, {
    int size = 0,
    void Function()? onHandled,
    void Function()? onFailed,
  }) {
    if (_isClosed) return;
    size += _overhead;
    _entries.add((
      event: isWanted ? event : null,
      size: size,
      onHandled: onHandled,
      onFailed: onFailed,
    ));
    _bytes += size;
    _schedule();
  }

  void report(ImrouteException error) {
    if (!isFull) add(BackgroundError(error));
  }

  /// Ends the stream after the events that wait, or with [discard] without them.
  void close({required bool discard}) {
    _isClosed = true;
    if (discard) {
      _entries.clear();
      _handling = null;
    }
    _schedule();
  }

  /// The app's code runs in a microtask of its own, and never while the SDK handles a frame.
  void _schedule() {
    if (_isScheduled) return;
    _isScheduled = true;
    scheduleMicrotask(_deliver);
  }

  void _deliver() {
    _isScheduled = false;
    while (!_listeners.any((listener) => listener.isPaused)) {
      if (_handling case final entry?) {
        _handling = null;
        if (_hasFailed && _waitsForListener && _isAbandoned) return _putBack(entry);
        (_hasFailed ? entry.onFailed : entry.onHandled)?.call();
      }
      _hasFailed = _isAbandoned = false;
      if (_entries.isEmpty) break;
      if (_waitsForListener && _listeners.isEmpty && _entries.first.event != null) return;
      final entry = _entries.removeFirst();
      // An event whose listeners have left is dropped, and must not be acknowledged.
      if (entry.event == null || _listeners.isNotEmpty) _handling = entry;
      _bytes -= entry.size;
      if (entry.event case final event?) {
        for (final listener in _listeners.toList()) {
          _busy.add(listener);
          listener.addSync(event);
          if (!listener.isPaused) _busy.remove(listener);
        }
      }
    }
    if (_isClosed && _entries.isEmpty) {
      for (final listener in _listeners) {
        listener.close().ignore();
      }
    }
  }

  /// The timer keeps an app that listens again at once, and fails again, from starving the sockets.
  void _putBack(_Entry entry) {
    _entries.addFirst(entry);
    _bytes += entry.size;
    _isScheduled = true;
    Timer.run(_deliver);
  }
}
