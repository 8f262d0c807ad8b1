import 'dart:async';
import 'dart:collection';

import '../api/errors.dart';
import '../api/events.dart';

typedef _Entry = ({ClientEvent? event, int size, void Function()? onHandled});

/// Hands events to the app, one at a time.
///
/// An event counts as handled once each listener has got it and none is paused. `await for` pauses
/// its subscription while its body runs, so the acknowledgement and the position wait for that body.
final class EventQueue {
  /// With [_waitsForListener], events are kept while nobody listens. Otherwise they are dropped.
  EventQueue(this._waitsForListener);

  static const _maxBytes = 16 << 20;
  static const _overhead = 512; // of an event, in bytes

  final bool _waitsForListener;
  final _entries = Queue<_Entry>();
  final _listeners = <MultiStreamController<ClientEvent>>{};
  _Entry? _handling;
  int _bytes = 0;
  bool _isScheduled = false;
  bool _isClosed = false;
  bool _hadListener = false;

  late final Stream<ClientEvent> stream = Stream.multi((listener) {
    _listeners.add(listener);
    _hadListener = true;
    listener
      ..onResume = _schedule
      ..onCancel = () {
        _listeners.remove(listener);
        _schedule();
      };
    _schedule();
  }, isBroadcast: true);

  bool get isWanted => _waitsForListener || _listeners.isNotEmpty;

  /// An app that has listened once may do so again at any moment.
  bool get mayBeWanted => _waitsForListener || _hadListener;

  bool get isFull => _bytes >= _maxBytes;

  /// Without [event], [onHandled] runs after all earlier events were handled.
  void add(ClientEvent? event, {int size = 0, void Function()? onHandled}) {
    if (_isClosed) return;
    _entries.add((event: isWanted ? event : null, size: size + _overhead, onHandled: onHandled));
    _bytes += size + _overhead;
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
      _handling?.onHandled?.call();
      _handling = null;
      if (_entries.isEmpty) break;
      if (_waitsForListener && _listeners.isEmpty && _entries.first.event != null) return;
      final entry = _entries.removeFirst();
      // An event whose listeners have left is dropped, and must not be acknowledged.
      if (entry.event == null || _listeners.isNotEmpty) _handling = entry;
      _bytes -= entry.size;
      if (entry.event case final event?) {
        for (final listener in _listeners.toList()) {
          listener.addSync(event);
        }
      }
    }
    if (_isClosed && _entries.isEmpty) {
      for (final listener in _listeners) {
        listener.close().ignore();
      }
    }
  }
}
