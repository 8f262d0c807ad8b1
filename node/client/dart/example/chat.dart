/// A chat in the terminal, for nodes in development mode. It keeps its outbox in FOLDER.
library;

import 'dart:convert';
import 'dart:io';

import 'package:imroute/imroute.dart';

Future<void> main(List<String> args) async {
  if (args.length < 3) {
    stderr.writeln('usage: chat URL YOUR_ID OTHER_USER [FOLDER]');
    exit(2);
  }
  final storage = args.length > 3 ? Storage.at(args[3]) : null;
  final client = Imroute(urls: [args[0]], id: args[1], storage: storage);
  final thread = client.inbox.thread(Recipient.user(args[2]));

  var shown = BigInt.zero;
  thread.snapshots.listen((snapshot) {
    for (final message in snapshot.messages.skipWhile((m) => m.seq <= shown)) {
      print('${message.sender}: ${message.isRecalled ? '(recalled)' : message.text}');
      shown = message.seq;
    }
    for (final message in snapshot.outbox.where((m) => m.error != null)) {
      print('* not sent: ${message.text} (${message.error})');
      thread.discard(message);
    }
    thread.markRead();
  });
  client.states.listen((state) {
    if (state case Connected(:final node)) print('* connected to $node');
    if (state case Ended(:final reason)) print('* ended: $reason');
  });

  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    await thread.enqueue(line);
    if (client.state is! Connected) print('* waiting for a connection: $line');
  }
  await thread.snapshots.firstWhere((s) => s.outbox.isEmpty || client.state is Ended);
  await client.close();
}
