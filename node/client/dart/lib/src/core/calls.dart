import 'dart:async';
import 'dart:math';

import '../api/errors.dart';
import 'frame.dart';
import 'link.dart';
import 'timing.dart';

const _maxTimeoutMillis = 60000;
const _slowUploadBytes = 64 << 10;

/// What becomes of a call without a result when its session ends.
enum OnLoss {
  /// The next session repeats it.
  repeat,

  /// Its outcome is unknown if it was sent, because a repeat might take effect again.
  giveUp,

  /// It concerns only that session, and fails with [Code.connectionLost].
  cancel,
}

/// A frame that waits for its result.
final class Call {
  Call(
    this.fields, {
    this.timeout,
    this.onLoss = OnLoss.repeat,
    this.onSent,
    this.onSuccess,
    this.isAnswer,
  });

  static const _queries = {'sync', 'fetch', 'list', 'unread', 'roster', 'reactions'};
  static const _ordered = {'edit', 'react', 'unreact', 'prefer', 'block', 'unblock'};
  static const _idempotent = {'mark', 'recall', 'append', 'stop'};

  final Fields fields;

  /// Null for the client's default. A call that ends with its session has no default.
  final Duration? timeout;

  final OnLoss onLoss;

  /// Runs after each attempt was written.
  final void Function()? onSent;

  /// Gets the result before the next frame is handled, which a future does not promise.
  final void Function(Frame result)? onSuccess;

  /// Makes the call a request, which ends with the first `deliver` that this function accepts.
  final bool Function(Frame deliver)? isAnswer;

  /// The frames that have come before the result, such as the entries of a `fetch`.
  final parts = <Frame>[];

  final _done = Completer<Frame>();
  String _id = '';
  String _order = '';
  int _deadline = 0;
  int _attempts = 0;
  Link? _link; // that owes the result
  bool _hasArrived = false; // a request that waits only for its answer
  Timer? _timer;

  late final _type = fields['type'];
  late final _keeps = fields['keep'] == true && !_isQuery;
  late final _isQuery = _queries.contains(_type);
  late final _isOrdered = _ordered.contains(_type) || _keeps && _type != 'send';
  late final _changesStore = _keeps || _isOrdered || _idempotent.contains(_type);
  late final _payload = fields['payload'] as Payload?;
  late final _size = (_payload?.size ?? 0) + 256;
}

/// Sends calls in the order of their ids, repeats them, and matches them with their results.
final class Calls {
  Calls(this._timeout);

  static const _maxPayload = 16 << 20; // that a node can allow
  static const _maxBytes = _maxPayload + (1 << 20); // so small calls fit beside the largest
  static const _maxFields = 16 << 10; // characters; their JSON stays below the node's 64 KiB
  static const _successes = {1, 14, 20, 21, 200};
  static const _graceStepMillis = 4000;

  final Duration _timeout;
  final _waiting = <String, Call>{}; // in the order of their ids
  int _lastId = 0;
  int _bytes = 0;
  Link? _link;
  Frame _welcome = Frame(const {});
  Call? _query; // the one that the node is running
  Timer? _pause; // before repeats; all changes to the store wait, so that they keep their order
  ImrouteException? _ended;

  /// How much longer a node may be silent during a query. On a very slow line, one frame outlasts a
  /// ping, and each new session would begin the same page again. So each such session adds a step.
  int _graceMillis = 0;

  /// Completes with the result, or with the answer to a request.
  Future<Frame> add(Call call) {
    if (_ended ?? _check(call) case final error?) return Future.error(error);
    final timeout = call.timeout ?? (call.onLoss == OnLoss.cancel ? null : _timeout);
    if (timeout != null) {
      call
        .._deadline = now + timeout.inMilliseconds
        .._timer = after(timeout.inMilliseconds, () => _expire(call));
    }
    _register(call);
    call._order = call._id;
    _send(call);
    return call._done.future;
  }

  ImrouteException? _check(Call call) {
    if (call._type == 'renew') return null; // a token may be longer than other fields
    final length = call.fields.values.whereType<String>().fold(0, (sum, text) => sum + text.length);
    if (length > _maxFields) return const ImrouteException(Code.badRequest, 'a field is too long');
    if (_exceedsTimeLimit(call)) {
      return const ImrouteException(Code.badRequest, 'the time-out must be at most 60 s');
    }
    if ((call._payload?.size ?? 0) > _maxPayload) {
      return const ImrouteException(Code.tooLarge, 'a payload has at most $_maxPayload bytes');
    }
    if (_bytes + call._size > _maxBytes && call.onLoss != OnLoss.cancel) {
      return const ImrouteException(Code.overloaded, 'too many calls wait for their results');
    }
    return null;
  }

  /// A stored message is repeated until its time-out, and a large one needs time for its upload.
  bool _exceedsTimeLimit(Call call) =>
      call._type == 'send' &&
      call.fields['keep'] != true &&
      (call.timeout?.inMilliseconds ?? 0) > _maxTimeoutMillis &&
      (call._payload?.bytes.length ?? 0) <= _slowUploadBytes;

  void _register(Call call) {
    call._id = '${++_lastId}';
    _waiting[call._id] = call;
    _bytes += call._size;
  }

  /// Begins a session. The calls that [restore] adds precede the repeats.
  void resume(Link link, Frame welcome, void Function() restore) {
    final wasSlow = _query != null && (_link?.isSilent ?? false);
    _graceMillis = wasSlow ? min(_graceMillis + _graceStepMillis, 3 * _graceStepMillis) : 0;
    _suspend();
    final earlier = _waiting.values.toList();
    _link = link;
    _welcome = welcome;
    restore();
    earlier.where((call) => call.onLoss == OnLoss.repeat || call._attempts == 0).forEach(_send);
  }

  void _suspend() {
    _pause?.cancel();
    _link = _query = _pause = null;
    for (final call in _waiting.values.where((call) => call.onLoss == OnLoss.cancel).toList()) {
      _fail(call, const ImrouteException(Code.connectionLost, ''));
    }
  }

  void onLinkEnded(Link link) {
    if (link == _link) _suspend();
    for (final call in _waiting.values.where((call) => call._link == link).toList()) {
      _release(call);
      if (call.onLoss == OnLoss.giveUp) {
        _fail(call, const ImrouteException(Code.unknown, 'the connection ended before the result'));
      }
    }
  }

  /// Fails all calls, also later ones.
  void end(ImrouteException reason) {
    _ended = reason;
    _pause?.cancel();
    _link = null;
    for (final call in _waiting.values.toList()) {
      final isUncertain = call._attempts > 0 && (call._type == 'send' || call._changesStore);
      _fail(call, isUncertain ? ImrouteException(Code.unknown, 'ended by $reason') : reason);
    }
  }

  void _send(Call call) {
    final link = _link;
    if (link == null || call._link == link || call._hasArrived || call._done.isCompleted) return;
    if (call._isQuery && _query != null) return;
    if (call._changesStore && _pause != null) return;
    if (_refusalByNode(call) case final error?) return _refuse(call, error);
    _release(call);
    if (call._isQuery) {
      _query = call;
      link.graceMillis = _graceMillis;
    }
    final millis = call._timer == null ? _timeout.inMilliseconds : call._deadline - now;
    call
      ..parts.clear()
      .._link = link
      .._attempts += 1;
    link.awaited.add(call._id);
    link.send({
      ...call.fields,
      'id': call._id,
      if (call._isOrdered) 'order': call._order,
      if (call._type == 'send') 'timeout_ms': millis.clamp(1, _maxTimeoutMillis),
    });
    call.onSent?.call();
    if (call.fields['ack'] == 'none') _finish(call)._done.complete(Frame(const {}));
  }

  /// The error that is certain at this node, or null.
  ImrouteException? _refusalByNode(Call call) {
    final (payload, limit) = (call._payload, _welcome.integer('max_payload'));
    // A character has at most three bytes, so most texts need not be encoded here.
    if (payload != null && limit > 0 && payload.size * 3 > limit && payload.bytes.length > limit) {
      return ImrouteException(Code.tooLarge, 'a payload has at most $limit bytes');
    }
    return null;
  }

  void onPart(Link link, String id, Frame frame) {
    if (_waiting[id] case final call? when call._link == link) call.parts.add(frame);
  }

  void onResult(Link link, Frame result) {
    final call = _waiting[result.text('id')];
    if (call == null || call._hasArrived) return;
    final code = result.integer('code');
    // The repeat in the new session decides, unless the first attempt has delivered or stored.
    if (call._link != link && code != 1 && code != 14) return;
    if (!_successes.contains(code)) return _onFailure(call, errorOf(result));
    if (call.isAnswer != null) {
      _release(call);
      call._hasArrived = true;
    } else {
      call.onSuccess?.call(result);
      _finish(call)._done.complete(result);
    }
  }

  void onAnswer(Frame deliver) {
    final call = _waiting[deliver.text('re')];
    if (call == null || !(call.isAnswer?.call(deliver) ?? false)) return;
    final fault = deliver.integer('fault');
    if (fault == 0) return _finish(call)._done.complete(deliver);
    final code = switch (fault) {
      4 => Code.timeout,
      90 when call._attempts == 1 => Code.unavailable,
      90 || 91 => Code.unknown,
      _ => Code.refused,
    };
    _fail(call, ImrouteException(code, deliver.payload.text, fault: fault));
  }

  void _onFailure(Call call, ImrouteException error) {
    final pause = max(backoff(call._attempts + 1), error.retryAfter.inMilliseconds);
    final isTransient =
        error.isOutcomeUnknown ||
        error.code == Code.unavailable ||
        call._type == 'append' && !error.isPermanent;
    if (call._changesStore && isTransient && now + pause < call._deadline) {
      _release(call);
      _pause ??= after(pause, _endPause);
    } else if (call._keeps && error.code == Code.outOfOrder) {
      // A later message was stored first, and this one was not.
      _release(call);
      _waiting.remove(call._id);
      _bytes -= call._size;
      _register(call.._attempts = 0);
      _send(call);
    } else {
      call._attempts -= 1;
      _refuse(call, error);
    }
  }

  void _endPause() {
    _pause = null;
    _waiting.values.where((call) => call._changesStore).toList().forEach(_send);
  }

  /// Fails a call whose latest attempt had no effect. `_attempts` counts the earlier ones.
  void _refuse(Call call, ImrouteException error) {
    final code = error.code;
    final stands = switch (call._type) {
      _ when call._attempts == 0 || code == Code.badRequest || error.isOutcomeUnknown => true,
      'append' => true,
      'recall' || 'edit' || 'stop' => [Code.gone, Code.forbidden, Code.notAuthor].contains(code),
      _ => !call._changesStore && call._type != 'send',
    };
    _fail(call, stands ? error : refusedRepeat(error));
  }

  void _expire(Call call) => _fail(
    call,
    call._attempts > 0
        ? const ImrouteException(Code.timeout, 'no answer in time')
        : const ImrouteException(Code.unavailable, 'the call could not be sent in time'),
  );

  void _fail(Call call, ImrouteException error) => _finish(call)._done.completeError(error);

  Call _finish(Call call) {
    _release(call);
    call._timer?.cancel();
    _waiting.remove(call._id);
    _bytes -= call._size;
    if (call == _query) {
      _query = null;
      _link?.graceMillis = 0;
      final queries = _waiting.values.where((call) => call._isQuery).toList();
      // Only the views may read ahead of a session's sync.
      if (queries.any((call) => call._type == 'sync')) {
        queries.retainWhere((call) => call.onLoss == OnLoss.cancel);
      }
      queries.forEach(_send);
    }
    return call;
  }

  void _release(Call call) {
    call
      .._link?.awaited.remove(call._id)
      .._link = null;
  }
}
