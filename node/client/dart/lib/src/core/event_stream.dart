import 'dart:async';

/// The stream of events, or one that was derived from it. It notices a listener that fails.
///
/// A stream never sees the exception of an `await for`: the loop only cancels its subscription, as it
/// does at `break`. So a listener that cancels during an event has failed. Methods such as [first]
/// cancel because they have what they wanted, and therefore listen to [_searched] instead, which has
/// the same events.
final class EventStream<T> extends StreamView<T> {
  const EventStream(super.stream, this._searched, this._onThrown);

  final Stream<T> _searched;
  final void Function() _onThrown;

  @override
  StreamSubscription<T> listen(
    void Function(T event)? onData, {
    Function? onError,
    void Function()? onDone,
    bool? cancelOnError,
  }) {
    void handle(T event) {
      try {
        onData?.call(event);
      } on Object {
        _onThrown();
        rethrow;
      }
    }

    return super.listen(handle, onError: onError, onDone: onDone, cancelOnError: cancelOnError);
  }

  @override
  Future<T> get first => _searched.first;

  @override
  Future<T> firstWhere(bool Function(T event) test, {T Function()? orElse}) =>
      _searched.firstWhere(test, orElse: orElse);

  @override
  Future<bool> any(bool Function(T event) test) => _searched.any(test);

  @override
  Stream<T> take(int count) => _searched.take(count);

  @override
  Stream<T> takeWhile(bool Function(T event) test) => _searched.takeWhile(test);

  @override
  Stream<T> where(bool Function(T event) test) =>
      EventStream(super.where(test), _searched.where(test), _onThrown);

  @override
  Stream<S> map<S>(S Function(T event) convert) =>
      EventStream(super.map(convert), _searched.map(convert), _onThrown);

  @override
  Stream<S> expand<S>(Iterable<S> Function(T event) convert) =>
      EventStream(super.expand(convert), _searched.expand(convert), _onThrown);

  @override
  Stream<S> cast<S>() => EventStream(super.cast<S>(), _searched.cast<S>(), _onThrown);
}
