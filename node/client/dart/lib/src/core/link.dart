import 'dart:async';
import 'dart:math';

import '../api/errors.dart';
import '../platform/platform.dart';
import '../platform/socket.dart';
import 'frame.dart';
import 'receipts.dart';
import 'timing.dart';

abstract interface class LinkListener {
  void onOpen(Link link);

  void onFrame(Link link, Frame frame);

  /// The node has not answered a ping. The link stays open, and the node may be heard again.
  void onSilent(Link link);

  /// The last call. [addrs] are the other nodes that a `kick` has named.
  void onClose(Link link, ImrouteException error, List<String> addrs);
}

/// One WebSocket. It joins the parts of large frames, sends pings, and notices a silent node.
final class Link implements SocketListener {
  Link(Dialer dialer, this.url, this._listener) {
    _socket = dialer.open(url, this);
  }

  static const _quietMillis = 1000; // before a ping, while a result is due
  static const _pongMillis = 2000;
  static const _bytesPerMilli = 32; // on the slowest line
  static const _maxFrame = 33 << 20; // escapes can double a payload of 16 MiB

  final Uri url;
  final int dialledAt = now;
  final LinkListener _listener;
  late final Socket _socket;
  final _closed = Completer<void>();

  /// The ids of the calls that wait for a result over this link.
  final awaited = <String>{};

  /// Null before the welcome.
  Receipts? receipts;

  /// Whether a ping is overdue.
  bool isSilent = false;

  /// Added to the time within which a routine ping must be answered.
  int graceMillis = 0;

  final _parts = StringBuffer();
  int _missingParts = 0;

  int _idleMillis = 0; // 0 before the welcome
  int _heardAt = now;
  int _sentAt = now;
  int? _askedAt; // of the first frame that was sent after _heardAt
  int _unconfirmedBytes = 0;
  int? _pongDue;
  int _busyUntil = 0;
  Timer? _timer;
  int _timerDue = 0;

  bool get isClosed => _closed.isCompleted;

  Future<void> get closed => _closed.future;

  void send(Fields fields) {
    if (isClosed) return;
    receipts?.flush(); // before an answer to the message, and before a bye
    final text = encodeFrame(fields);
    _socket.send(text);
    _sentAt = now;
    _askedAt ??= _sentAt;
    _unconfirmedBytes += text.length;
    _arm();
  }

  /// Sends a ping. Unless any frame follows within [patience] milliseconds, the node is silent.
  void ping({int patience = _pongMillis, Fields fields = const {}}) {
    _pongDue = min(_pongDue ?? now + patience, now + patience);
    send({'type': 'ping', ...fields});
  }

  /// Ends the link without a call of the listener.
  void close() {
    receipts?.flush();
    _timer?.cancel();
    _socket.close();
    _closed.completeOnce();
  }

  void fail(ImrouteException error, [List<String> addrs = const []]) {
    if (isClosed) return;
    close();
    _listener.onClose(this, error, addrs);
  }

  @override
  void onOpen() => _listener.onOpen(this);

  @override
  void onPageClosed() {
    if (_idleMillis > 0) send({'type': 'bye'});
  }

  @override
  void onClose(int code, String reason) {
    final isKick = code >= 4100 && code < 4200;
    fail(ImrouteException(isKick ? Code(code - 4000) : Code.connectionLost, reason));
  }

  @override
  void onMessage(String text) {
    _heardAt = now;
    _askedAt = _pongDue = null;
    _unconfirmedBytes = 0;
    isSilent = false;
    final Frame? frame;
    try {
      frame = _assemble(text);
    } on FormatException catch (error) {
      return fail(ImrouteException(Code.connectionLost, 'a wrong frame: ${error.message}'));
    }
    if (frame != null) _handle(frame);
    _arm();
  }

  Frame? _assemble(String text) {
    if (_missingParts == 0) return Frame.parse(text);
    _parts.write(text);
    if (_parts.length > _maxFrame) throw const FormatException('it is too large');
    if (--_missingParts > 0) return null;
    final whole = '$_parts';
    _parts.clear();
    return Frame.parse(whole);
  }

  void _handle(Frame frame) {
    switch (frame.type) {
      case 'pong':
        final busyMillis = frame.integer('retry_ms');
        if (frame.flag('progress')) _missingParts = frame.integer('count');
        if (busyMillis > 0 || !frame.flag('progress')) _busyUntil = now + busyMillis;
      case 'kick':
        fail(errorOf(frame), frame.list('addrs'));
      case 'welcome':
        _idleMillis = frame.integer('idle_ms') > 0 ? frame.integer('idle_ms') : 30000;
        _listener.onFrame(this, frame);
      default:
        _listener.onFrame(this, frame);
    }
  }

  /// When the next step is due: a ping, the report of silence, or the end of a silent link.
  int get _due {
    if (_pongDue case final pongDue?) {
      final silentAt = max(pongDue, _busyUntil) + _unconfirmedBytes ~/ _bytesPerMilli;
      return isSilent ? max(silentAt, _heardAt + _idleMillis * 3 ~/ 2) : silentAt;
    }
    final idleAt = min(_heardAt, _sentAt) + _idleMillis ~/ 3;
    return awaited.isEmpty ? idleAt : min(idleAt, (_askedAt ?? _heardAt) + _quietMillis);
  }

  /// A timer that is early only sets the next one, so most frames leave it alone.
  void _arm() {
    if (_idleMillis == 0 || isClosed) return;
    final due = _due;
    if (_timer != null && _timerDue <= due) return;
    _timer?.cancel();
    _timerDue = due;
    _timer = after(due - now, _check);
  }

  void _check() {
    _timer = null;
    if (now < _due) return _arm();
    if (_pongDue == null) return ping(patience: _pongMillis + graceMillis);
    if (now - _timerDue > _quietMillis && !isSilent) {
      // This process was suspended, so the answer may be waiting unread.
      _pongDue = now + _quietMillis;
    } else if (isSilent) {
      fail(const ImrouteException(Code.connectionLost, 'the node is silent'));
    } else {
      isSilent = true;
      _listener.onSilent(this);
    }
    _arm();
  }
}
