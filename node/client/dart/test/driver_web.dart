/// The driver in a browser. Its lines pass through a WebSocket to the server of its page.
library;

import 'dart:async';

import 'package:imroute/imroute.dart';
import 'package:imroute/src/platform/platform.dart';
import 'package:imroute/src/platform/socket.dart';

import 'driver.dart';

Future<void> main() async {
  final storage = Storage.at('check');
  await storage.write('kept', 'größe');
  await storage.write('deleted', '');
  await storage.delete('deleted');
  final entries = '${await Storage.at('check').readAll()}';
  Bridge(entries == '{kept: größe}' ? null : 'localStorage has $entries');
}

final class Bridge implements SocketListener {
  Bridge(this._failure) {
    _socket = Dialer(null).open(Uri.base.replace(scheme: 'ws', path: '/lines'), this);
  }

  final String? _failure;
  late final Socket _socket;
  late final Driver _driver;

  @override
  void onOpen() {
    if (_failure != null) _socket.send(_failure); // the runner fails at a line that is no JSON
    _driver = Driver(_socket.send, storageFor: Storage.at);
  }

  @override
  void onMessage(String text) => unawaited(_driver.carryOut(text));

  @override
  void onPageClosed() {}

  @override
  void onClose(int code, String reason) {}
}
