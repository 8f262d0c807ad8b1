/// Prints the milliseconds from the start of a client until it has caught up with COUNT messages.
library;

import 'package:imroute/imroute.dart';

Future<void> main(List<String> args) async {
  final [url, id, count] = args;
  final clock = Stopwatch()..start();
  final client = Imroute(urls: [url], id: id, catchUp: const CatchUp());
  await client.events
      .where((event) => event is MessageReceived && event.message.text.isNotEmpty)
      .take(int.parse(count))
      .drain<void>();
  print(clock.elapsedMicroseconds / 1000);
  await client.close();
}
