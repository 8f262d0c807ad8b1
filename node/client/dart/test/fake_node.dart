import 'dart:async';
import 'dart:convert';
import 'dart:io';

typedef Json = Map<String, Object?>;

/// A server that welcomes each login and answers pings. Otherwise it sends only what a check tells it to.
final class FakeNode {
  FakeNode._(this._server) {
    final requests = _server.asyncMap((request) {
      handshakes++;
      return Future.delayed(latency, () => request);
    });
    requests.transform(WebSocketTransformer()).listen((socket) {
      socket.done.ignore();
      socket.listen((Object? text) {
        final frame = jsonDecode('$text') as Json;
        if (frame['type'] == 'login') _socket = socket; // a client may dial, and then stay
        if (frame['type'] == 'login' && lacksKey) send({'type': 'kick', 'code': 107});
        if (frame['type'] == 'ping' && answersPings) send({'type': 'pong'});
        _frames.add(frame);
      });
    });
  }

  static Future<FakeNode> start() async =>
      FakeNode._(await HttpServer.bind(InternetAddress.loopbackIPv4, 0));

  final HttpServer _server;
  final _frames = StreamController<Json>();
  late final _received = StreamIterator(_frames.stream);
  late WebSocket _socket;
  bool answersPings = true;
  bool lacksKey = false;
  Duration latency = Duration.zero; // of a handshake
  int handshakes = 0;
  int revision = 6;
  String tenant = '';
  String? firstStored;

  String get url => 'ws://127.0.0.1:${_server.port}';

  /// Skips to the next frame of this type, or of any.
  Future<Json> next([String? type]) async {
    while (await _received.moveNext()) {
      if (_received.current['type'] == 'login') {
        // No ping or time-out follows from such an idle time.
        send({
          'type': 'welcome',
          'epoch': '1',
          'node': 'n1',
          'idle_ms': 36000000,
          'revision': revision,
          'resume': _received.current['resume'],
          'receipts': true,
          'tenant': tenant,
          if (firstStored != null) 'first': firstStored,
        });
      }
      if (type == null || _received.current['type'] == type) break;
    }
    return _received.current;
  }

  void send(Json frame) {
    if (_socket.readyState == WebSocket.open) _socket.add(jsonEncode(frame));
  }

  Future<void> close() => _server.close(force: true);
}
