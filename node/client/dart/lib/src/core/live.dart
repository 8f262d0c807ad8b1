import 'dart:async';

/// A value that is computed when it is needed, and a stream of its changes.
///
/// Each listener gets the present value first. Changes that come in one burst make one event, and a
/// paused listener gets only the latest value.
final class Live<T extends Object> {
  /// [onObserved] reports when the first listener has come, and when the last one has gone.
  Live(this._compute, {this.onObserved});

  final T Function() _compute;
  final void Function(bool isObserved)? onObserved;
  final _lastSent = <MultiStreamController<T>, T?>{};
  T? _value;
  bool _isScheduled = false;
  bool _isClosed = false;

  T get value => _value ??= _compute();

  bool get isObserved => _lastSent.isNotEmpty;

  late final Stream<T> stream = Stream.multi((listener) {
    _lastSent[listener] = null;
    if (_lastSent.length == 1) onObserved?.call(true);
    listener
      ..onResume = _schedule
      ..onCancel = () {
        _lastSent.remove(listener);
        if (!isObserved) onObserved?.call(false);
      };
    _send(listener);
  }, isBroadcast: true);

  void invalidate() {
    _value = null;
    _schedule();
  }

  /// Ends the stream after the present value.
  void close() {
    _isClosed = true;
    invalidate();
  }

  void _schedule() {
    if (_isScheduled || !isObserved) return;
    _isScheduled = true;
    Timer.run(() {
      _isScheduled = false;
      _lastSent.keys.where((listener) => !listener.isPaused).toList().forEach(_send);
    });
  }

  void _send(MultiStreamController<T> listener) {
    if (listener.isClosed) return;
    if (!identical(_lastSent[listener], value)) listener.add(_lastSent[listener] = value);
    if (_isClosed) listener.close().ignore();
  }
}
