import 'dart:async';
import 'dart:js_interop';

import '../api/storage.dart';
import 'socket.dart';

@JS('WebSocket')
extension type _WebSocket._(JSObject _) implements JSObject {
  external factory _WebSocket(String url, String protocol);
  external set onopen(JSFunction handler);
  external set onmessage(JSFunction handler);
  external set onclose(JSFunction handler);
  external void send(String text);
  external void close();
}

extension type _Event._(JSObject _) implements JSObject {
  external JSAny? get data;
  external int get code;
  external String get reason;
  external bool get persisted;
}

extension type _Window._(JSObject _) implements JSObject {
  external void addEventListener(String type, JSFunction handler);
  external void removeEventListener(String type, JSFunction handler);
}

extension type _WebStorage._(JSObject _) implements JSObject {
  external int get length;
  external String? key(int index);
  external String? getItem(String key);
  external void setItem(String key, String value);
  external void removeItem(String key);
}

@JS('localStorage')
external _WebStorage get _localStorage;

/// Null in a worker.
@JS('window')
external _Window? get _window;

@JS('console.warn')
external void _consoleWarn(String text);

void warn(String text) => _consoleWarn('imroute: $text');

/// Opens the WebSockets of a browser, which alone decides whom to trust.
final class Dialer {
  Dialer(String? _);

  Socket open(Uri url, SocketListener listener) => _BrowserSocket(listener).._connect(url);
}

final class _BrowserSocket implements Socket {
  _BrowserSocket(this._listener);

  SocketListener? _listener;
  _WebSocket? _socket;
  JSFunction? _onPageHide;

  void _connect(Uri url) {
    final zone = Zone.current;
    JSFunction handler(void Function(_Event) handle) =>
        ((_Event event) => zone.runUnaryGuarded(handle, event)).toJS;
    // A page that the browser keeps for the back button may return, and should then resume.
    final onPageHide =
        _onPageHide = handler((event) {
          if (!event.persisted) _listener?.onPageClosed();
        });
    _window?.addEventListener('pagehide', onPageHide);
    // A browser hides why a WebSocket did not open.
    String? failure =
        'no node answered at ${url.scheme}://${url.authority}: check the address, '
        'the scheme, the certificate and --allowed-origins';
    try {
      _socket =
          _WebSocket('$url', subprotocol)
            ..onopen = handler((_) {
              failure = null;
              _listener?.onOpen();
            })
            ..onmessage = handler((event) => _receive(event.data))
            ..onclose = handler((event) => _end(event.code, failure ?? event.reason));
    } on Object catch (error) {
      // A page from https may not open ws.
      scheduleMicrotask(() => _end(0, '$error'));
    }
  }

  void _receive(JSAny? data) {
    if (!data.isA<JSString>()) return _end(0, 'a binary message');
    _listener?.onMessage((data as JSString).toDart);
  }

  void _end(int code, String reason) {
    final listener = _listener;
    close();
    listener?.onClose(code, reason);
  }

  @override
  void send(String text) => _socket?.send(text);

  @override
  void close() {
    _listener = null;
    if (_onPageHide case final handler?) _window?.removeEventListener('pagehide', handler);
    _socket?.close();
  }
}

/// Entries of `localStorage`.
final class PlatformStorage implements SharedStorage {
  PlatformStorage(String place) : _prefix = '$place/';

  final String _prefix;

  @override
  Future<Map<String, String>> readAll() async => {
    for (var i = 0; i < _localStorage.length; i++)
      if (_localStorage.key(i) case final key? when key.startsWith(_prefix))
        key.substring(_prefix.length): _localStorage.getItem(key) ?? '',
  };

  @override
  Future<bool> contains(String key) async => _localStorage.getItem(_prefix + key) != null;

  @override
  Future<void> write(String key, String value) async => _localStorage.setItem(_prefix + key, value);

  @override
  Future<void> delete(String key) async => _localStorage.removeItem(_prefix + key);
}
