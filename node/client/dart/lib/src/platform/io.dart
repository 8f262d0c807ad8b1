import 'dart:async';
import 'dart:convert';
import 'dart:developer';
import 'dart:io' hide Socket;

import '../api/storage.dart';
import 'socket.dart';

/// A terminal shows only the standard error, and Flutter's tools show the developer's log.
void warn(String text) {
  const warning = 900; // the level in the package logging
  log(text, name: 'imroute', level: warning);
  stderr.writeln('imroute: $text');
}

/// Opens WebSockets with `dart:io`, which dials the addresses of one name 250 ms apart.
final class Dialer {
  Dialer(String? authorities) {
    if (authorities == null) return;
    if (authorities.contains('\x00')) {
      throw ArgumentError(
        'authorities has NUL characters, as UTF-16 has when it is read as UTF-8: save it as UTF-8',
      );
    }
    final pem = authorities.replaceAll('\ufeff', ''); // files that were joined have several marks
    try {
      _context = SecurityContext()..setTrustedCertificatesBytes(utf8.encode(pem));
    } on TlsException catch (error) {
      throw ArgumentError('authorities: want certificates in PEM: $error');
    }
  }

  SecurityContext? _context;

  Socket open(Uri url, SocketListener listener) =>
      _IoSocket(HttpClient(context: _context), listener).._connect(url);
}

final class _IoSocket implements Socket {
  _IoSocket(this._http, this._listener);

  final HttpClient _http;
  SocketListener? _listener;
  WebSocket? _socket;

  Future<void> _connect(Uri url) async {
    final WebSocket socket;
    try {
      socket =
          _socket = await WebSocket.connect(
            '$url',
            protocols: [subprotocol],
            compression: CompressionOptions.compressionOff,
            customClient: _http,
          );
    } on Object catch (error) {
      // Not only exceptions: a port that is out of range gives an ArgumentError.
      return _end(0, '$error (${url.scheme}://${url.authority}${_adviceFor(error, url)})');
    }
    socket.done.ignore();
    socket.listen(
      (message) => message is String ? _listener?.onMessage(message) : _end(0, 'a binary message'),
      onError: (Object error) => _end(0, '$error'),
      onDone: () => _end(socket.closeCode ?? 0, socket.closeReason ?? ''),
    );
    _listener == null ? close() : _listener?.onOpen();
  }

  static String _adviceFor(Object error, Uri url) => switch (error) {
    TlsException() => ': check the certificate, and that the port has TLS',
    HttpException() ||
    WebSocketException() when url.scheme == 'ws' => ': check the port, and whether it needs wss://',
    _ => '',
  };

  void _end(int code, String reason) {
    final listener = _listener;
    close();
    listener?.onClose(code, reason);
  }

  @override
  void send(String text) {
    if (_socket case final socket? when socket.readyState == WebSocket.open) socket.add(text);
  }

  @override
  void close() {
    _listener = null;
    _http.close(force: true);
    _socket?.close(4116).ignore(); // connection_lost: the node would take 1000 for a bye
  }
}

/// One file for each entry.
final class PlatformStorage implements SharedStorage {
  PlatformStorage(String place) : _folder = Directory(place);

  static const _suffix = '.imroute';

  final Directory _folder;

  File _file(String key) => File('${_folder.path}/$key$_suffix');

  File _draft(String key) => File('${_file(key).path}.new');

  @override
  Future<Map<String, String>> readAll() async {
    await _folder.create(recursive: true);
    final entries = <String, String>{};
    await for (final file in _folder.list()) {
      if (file is! File || !file.path.endsWith(_suffix)) continue;
      final name = file.uri.pathSegments.last;
      final key = name.substring(0, name.length - _suffix.length);
      try {
        entries[key] = utf8.decode(await file.readAsBytes());
      } on FormatException {
        entries[key] = ''; // not UTF-8, so the client treats the entry as damaged
      } on PathNotFoundException {
        continue; // another client in this folder has just deleted it
      }
    }
    return entries;
  }

  @override
  Future<bool> contains(String key) => _file(key).exists();

  @override
  Future<void> write(String key, String value) async {
    final draft = await _draft(key).writeAsString(value, flush: true);
    await draft.rename(_file(key).path);
  }

  @override
  Future<void> delete(String key) async {
    for (final file in [_draft(key), _file(key)]) {
      if (await file.exists()) await file.delete();
    }
  }
}
