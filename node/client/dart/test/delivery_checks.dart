/// What counts as read and as handled, and what a client asks for when it returns.
library;

import 'dart:async';

import 'package:imroute/imroute.dart';

import 'fake_node.dart';
import 'memory_storage.dart';
import 'support.dart';

final deliveryChecks = <String, Future<void> Function()>{
  'the position stays before a message at which the app has failed': failedListeners,
  'the next loop gets the message at which a loop has thrown': nextLoop,
  'a search acknowledges its message, and a loop that throws does not': acknowledgements,
  'no receipt covers a message that was dropped': droppedUnread,
  'only the first sync of a new device has a limit': syncLimits,
  'a device that has found an empty store is not new': emptyStore,
  'a restart continues a sync from now that got no result': unansweredSync,
  'resume follows a sync that waits for the views': resumeAfterViews,
  'a source of tokens can report a logout': logout,
  'a time-out above the limit is refused': longTimeout,
};

Json direct(int id, {String ack = 'owner', String payload = ''}) => {
  'type': 'deliver',
  'from': 'ann',
  'instance': '5',
  'epoch': '1',
  'id': '$id',
  'ack': ack,
  'payload': payload,
};

Json stored(int at) => {'type': 'deliver', 'from': 'ann', 'epoch': '1', 'seq': '$at', 'at': '$at'};

/// Answers the next `sync` with the messages from 1 to [last].
Future<void> answerSync(FakeNode node, int last) async {
  final sync = await node.next('sync');
  for (var at = 1; at <= last; at++) {
    node.send(stored(at));
  }
  node.send({'type': 'result', 'id': sync['id'], 'code': 200, 'at': '$last'});
}

void failAtSecond(ClientEvent event) {
  if (event is MessageReceived && event.message.at == BigInt.two) throw const FormatException();
}

Future<void> failedListeners() async {
  final listeners = <Future<void> Function(Stream<ClientEvent>)>[
    (events) async {
      await for (final event in events) {
        failAtSecond(event);
      }
    },
    (events) async {
      await for (final event in events.where((event) => event is MessageReceived)) {
        await Future<void>.delayed(Duration.zero);
        failAtSecond(event);
      }
    },
    (events) => events.forEach(failAtSecond),
    (events) {
      final failed = Completer<void>();
      runZonedGuarded(() => events.listen(failAtSecond), failed.completeError);
      return failed.future;
    },
  ];
  for (final listen in listeners) {
    for (final hasOtherListener in [false, true]) {
      final (node, storage) = (await FakeNode.start(), MemoryStorage({}));
      Imroute start() => connect('bob', at: node.url, catchUp: const CatchUp(), storage: storage);
      final client = start();
      final failed = listen(client.events).then((_) => false, onError: (Object _) => true);
      final all = hasOtherListener ? messagesOf(client).take(3).drain<void>() : null;
      await answerSync(node, 3);
      expect(await failed, true);
      await all;
      await Future<void>.delayed(Duration.zero); // the queue has had its turn
      await client.close();
      final restarted = start();
      expect((await node.next('sync'))['at'], 1);
      await [restarted.close(), node.close()].wait;
    }
  }
}

Future<void> nextLoop() async {
  final node = await FakeNode.start();
  final client = connect('bob', at: node.url, catchUp: const CatchUp());
  await answerSync(node, 3);
  await client.events.forEach(failAtSecond).onError<FormatException>((_, _) {});
  expect(await messagesOf(client).map((message) => message.at).take(2).toList(), [2, 3]);
  await node.close();
}

Future<void> acknowledgements() async {
  final node = await FakeNode.start();
  final client = connect('bob', at: node.url);
  await node.next('resume');
  node.send(direct(1, ack: 'client'));
  await client.events.forEach((_) => throw const FormatException()).onError((_, _) {});
  node.send(direct(2, ack: 'client'));
  await messagesOf(client).first;
  expect((await node.next('ack'))['id'], 2);
  await node.close();
}

Future<void> droppedUnread() async {
  final node = await FakeNode.start();
  final client = connect('bob', at: node.url);
  final events = client.events.listen(null)..pause();
  await node.next('resume');
  for (var id = 1; id <= 17; id++) {
    node.send(direct(id, payload: 'x' * (1 << 20))); // the queue takes 16
  }
  node
    ..send({...direct(18), 're': '98'})
    ..send({...direct(19, ack: 'client'), 're': '99'});
  final acks = <Object?>[];
  while (acks.lastOrNull != '19') {
    acks.add((await node.next('ack'))['id']);
  }
  expect(acks.sublist(acks.length - 2), [16, 19]);

  events.resume();
  await node.next('login');
  node.send(direct(17));
  expect((await node.next('ack'))['id'], 17);
  await events.cancel();
  await node.close();
}

Future<void> syncLimits() async {
  final node = await FakeNode.start();
  connect('bob', at: node.url, catchUp: const CatchUp());
  expect((await node.next('sync'))['limit'], null);
  node
    ..send(stored(1))
    ..send({'type': 'kick', 'code': 111});
  final continued = await node.next('sync');
  expect((continued['at'], continued['limit']), (1, 100));
  node
    ..send({'type': 'result', 'id': continued['id'], 'code': 200, 'at': '2'})
    ..send({'type': 'kick', 'code': 111});
  final later = await node.next('sync');
  expect((later['at'], later['limit']), (2, null));
  await node.close();
}

Future<void> emptyStore() async {
  final (node, storage) = (await FakeNode.start(), MemoryStorage({}));
  Imroute start() =>
      connect('bob', at: node.url, catchUp: const CatchUp(fromNow: true), storage: storage);
  Future<void> expectAllToBeRequested() async {
    final sync = await node.next('sync');
    expect((sync['from_now'], sync['after']), (null, 1));
  }

  final client = start();
  await answerSync(node, 0);
  node.send({'type': 'kick', 'code': 111});
  await expectAllToBeRequested();
  await client.close();
  start();
  await expectAllToBeRequested();
  await node.close();
}

Future<void> unansweredSync() async {
  final (node, storage) = (await FakeNode.start(), MemoryStorage({}));
  Imroute start() =>
      connect('bob', at: node.url, catchUp: const CatchUp(fromNow: true), storage: storage);
  node.firstStored = '8';
  final client = start();
  expect((await node.next('sync'))['from_now'], true);
  await client.close();
  node.firstStored = '20';
  start();
  final sync = await node.next('sync');
  expect((sync['from_now'], sync['at']), (null, 7));
  await node.close();
}

Future<void> resumeAfterViews() async {
  final node = await FakeNode.start();
  connect('bob', at: node.url, catchUp: const CatchUp()).inbox;
  await answerSync(node, 1);
  node.send({'type': 'kick', 'code': 111});
  await node.next('login');
  final types = <Object?>[];
  while (types.lastOrNull != 'resume') {
    final frame = await node.next();
    types.add(frame['type']);
    node.send({'type': 'result', 'id': frame['id'], 'code': 200});
  }
  expect((types.first, types[types.length - 2]), ('list', 'sync'));
  await node.close();
}

Future<void> logout() async {
  const signedOut = ImrouteException(Code.forbidden, 'signed out');
  final errors = [const ImrouteException(Code.offline, 'the back end'), signedOut];
  final client = Imroute(urls: [url], id: 'leaver', token: () => throw errors.removeAt(0));
  expect(await client.done, signedOut);
}

Future<void> longTimeout() async {
  final node = await FakeNode.start();
  final client = Imroute(urls: [node.url], id: 'bob');
  clients.add(client);
  const tooLong = Duration(seconds: 61);
  final error = await errorOf(client.request(Recipient.user('ann'), 'unlock', timeout: tooLong));
  expect(error.code, Code.badRequest);
  expect('$error'.contains('60 s'), true);
  await client.close();
  await node.close();
}
