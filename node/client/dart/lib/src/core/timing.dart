import 'dart:async';
import 'dart:math';

final _clock = Stopwatch()..start();
final _random = Random();

/// Milliseconds on a clock that never goes back.
int get now => _clock.elapsedMilliseconds;

/// Runs [action] after [millis], but within a day: a browser runs a far later timer at once.
Timer after(int millis, void Function() action) =>
    Timer(Duration(milliseconds: millis.clamp(0, Duration.millisecondsPerDay)), action);

/// A random pause in milliseconds. It doubles with each failure, from at most 50 ms to 5 s.
int backoff(int failures) {
  final longest = min(50 << min(failures, 7), 5000);
  return longest ~/ 2 + _random.nextInt(longest ~/ 2);
}

extension CompleteOnce on Completer<void> {
  void completeOnce() {
    if (!isCompleted) complete();
  }
}
