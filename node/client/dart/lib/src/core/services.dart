import 'dart:async';

import '../api/errors.dart';
import '../api/message.dart';
import '../api/recipient.dart';
import 'calls.dart';
import 'frame.dart';
import 'session.dart';

typedef Handler = FutureOr<String> Function(Message request);

/// Answers the requests to the services that the client offers.
final class Services {
  Services(this._session);

  // The faults of the protocol.
  static const _failed = 1;
  static const _atLimit = 2;
  static const _notServing = 3;
  static const _tooSlow = 4;

  final Session _session;
  final _offered = <Recipient, ({Handler handler, int capacity})>{};
  final _running = <Recipient, int>{};

  Future<void> serve(Recipient service, Handler handler, int capacity) {
    _offered[service] = (handler: handler, capacity: capacity);
    return _session.memberships.join(service, capacity: capacity);
  }

  Future<void> stopServing(Recipient service) {
    _offered.remove(service);
    return _session.memberships.leave(service);
  }

  static Call answer(Frame request, String text, int fault) => Call({
    'type': 'send',
    'to': request.text('from'),
    'ack': 'owner',
    're': request.text('id'),
    're_instance': request.text('instance'),
    'fault': fault,
    'payload': Payload.text(text),
  });

  void onRequest(Frame request) {
    // If the answer is lost, the caller's time-out reports that.
    _handle(request).then((done) => _session.calls.add(answer(request, done.$1, done.$2))).ignore();
  }

  Future<(String, int)> _handle(Frame request) async {
    final service = Recipient.service(request.text('to'));
    final offer = _offered[service];
    if (offer == null || !_session.memberships.has(service)) return ('not serving', _notServing);
    if ((_running[service] ?? 0) >= offer.capacity) return ('at its limit', _atLimit);
    _running.update(service, (count) => count + 1, ifAbsent: () => 1);
    final handled = Future.microtask(
      () => offer.handler(messageOf(request, _session.user)),
    ).whenComplete(() => _running.update(service, (count) => count - 1));
    final millis = request.integer('timeout_ms');
    try {
      return (await handled.timeout(Duration(milliseconds: millis > 0 ? millis : 60000)), 0);
    } on TimeoutException {
      return ('the handler was too slow', _tooSlow);
    } on Object catch (error) {
      // The error may have details that the caller must not see.
      _session.events.report(ImrouteException(Code.internal, 'the handler of $service: $error'));
      return ('the handler failed', _failed);
    }
  }
}
