/// Checks of what a client keeps and saves.
library;

import 'dart:convert';
import 'dart:math';

import 'package:imroute/imroute.dart';

import 'fake_node.dart';
import 'memory_storage.dart';
import 'support.dart';

final offlineChecks = <String, Future<void> Function()>{
  'a storage of version 2 opens, also after it was written back': sampleOfVersion2,
  'a refused message of version 2 stays refused': refusedOfVersion2,
  'a saved middle has newer messages': savedMiddle,
  'the storage of release 0.8.0 opens': () => sampleOfRelease('0.8.0'),
  'the storage of release 0.9.0 opens': () => sampleOfRelease('0.9.0'),
  'the storage of release 0.10.0 opens': () => sampleOfRelease('0.10.0'),
  'a logout erases what 0.7.0 has saved under another device name': eraseOtherDevice,
  'after its storage was cleared, a client saves only new messages': clearedStorage,
  'damaged views never harm the outbox': fuzzViews,
  'views give way to the outbox in a full storage': fullStorage,
  'what is saved stays with the tenant that the token has named': owners,
  'closed threads keep a bounded copy': bounds,
  'a reopened thread begins empty while connected': reopened,
  'an open thread skips no message after an outage': longGap,
  'a message says why it waits, and can be cancelled': waiting,
  'a storage that has lost its owner is erased too': eraseWithoutOwner,
};

const bob = Recipient.user('bob');
const team = Recipient.group('team');

Future<MemoryStorage> sample() async =>
    MemoryStorage(await Storage.at('$samples/storage-2').readAll());

/// Starts the sample's client, and waits for its outbox. It stays offline without [node], which
/// welcomes it only in `next`.
Future<Imroute> coldStart(Storage storage, [FakeNode? node]) async {
  final client = Imroute(
    urls: [node?.url ?? url],
    id: 'ann/phone',
    token: () => node == null ? throw StateError('no network') : '',
    storage: storage,
    saveViews: true,
  );
  clients.add(client);
  await client.inbox.thread(bob).snapshots.firstWhere((s) => s.outbox.isNotEmpty);
  return client;
}

Future<void> sampleOfVersion2() async {
  final storage = await sample();
  for (var start = 0; start < 2; start++) {
    final client = await coldStart(storage);
    final list = client.inbox.snapshot;
    expect((list.isStale, list.isLoading, list.unread), (true, true, 2));
    expect(
      [for (final c in list.conversations) (c.peer, c.isMuted, c.ownData, c.lastMessage?.bytes)],
      [
        (team, true, 'pinned', [0, 255]),
        (bob, false, null, [104, 105]),
      ],
    );
    final [edited, recalled, last] = client.inbox.thread(bob).snapshot.messages;
    expect((edited.text, edited.data, edited.editedAt != null), ('größe', '[1]', true));
    expect(edited.reactions.map((r) => (r.key, r.count, r.isOwn)).single, ('+1', 1, true));
    expect((recalled.isRecalled, recalled.text, last.seq), (true, '', 3));
    expect(client.inbox.thread(team).snapshot.messages.single.isOwn, true);
    await client.close();
  }

  for (final (type, field, want) in [
    ('sync', 'at', '1798721333892010'),
    ('send', 'payload', 'unsent'),
    ('mark', 'seq', '3'),
  ]) {
    final node = await FakeNode.start();
    final client = connect('ann/phone', at: node.url, storage: storage, catchUp: const CatchUp());
    expect((await node.next(type))[field], want);
    await client.close();
    await node.close();
  }
  expect(storage.entries.keys.any((key) => key.contains('-view-')), false); // without saveViews
}

Future<void> refusedOfVersion2() async {
  final storage = MemoryStorage(await Storage.at('$samples/storage-2-refused').readAll());
  final node = await FakeNode.start();
  final client = await coldStart(storage, node..tenant = 'acme');
  final send = await node.next('send');
  expect((send['to'], send['payload'], send['data']), ('bob', 'größe', '[1]'));
  final refused = client.inbox.thread(const Recipient.group('board')).snapshot.outbox.single;
  expect((refused.text, refused.error), ('refused', 'forbidden: no'));
  await node.close();
}

Future<void> savedMiddle() async {
  final storage = MemoryStorage(await Storage.at('$samples/storage-2-middle').readAll());
  final node = await FakeNode.start();
  final client = connect('ann-dart/phone', at: node.url, storage: storage, saveViews: true);
  final shown = await client.inbox.thread(bob).snapshots.firstWhere((s) => s.messages.isNotEmpty);
  expect((shown.messages.last.text, shown.hasNewer), ('m80', true));
  await node.close();
}

Future<void> sampleOfRelease(String version) async {
  final storage = MemoryStorage(await Storage.at('$samples/storage-$version').readAll());
  final node = await FakeNode.start();
  final client = await coldStart(storage, node);
  final shown = await client.inbox.thread(bob).snapshots.firstWhere((s) => s.messages.isNotEmpty);
  expect(shown.messages.map((m) => m.text).toList(), [for (var i = 41; i <= 70; i++) 'm$i']);
  expect((shown.hasNewer, client.inbox.snapshot.unread), (true, 100));
  final refused = client.inbox.thread(const Recipient.group('board')).snapshot.outbox.single;
  expect((refused.text, refused.error?.code), ('refused', Code.forbidden));
  final send = await node.next('send');
  expect((send['to'], send['payload'], send['data']), ('bob', 'größe', '[1]'));
  await node.close();
}

Future<void> eraseOtherDevice() async {
  final storage = await sample();
  final count = storage.entries.length;
  for (final (id, left) in [('anna/tablet', count), ('ann/tablet', 0)]) {
    final client = connect(id, storage: storage);
    await client.close();
    await client.eraseSaved();
    expect(storage.entries.length, left);
  }
}

Future<void> clearedStorage() async {
  final storage = MemoryStorage(await Storage.at('$samples/storage-2-refused').readAll());
  final client = await coldStart(storage);
  final board = client.inbox.thread(const Recipient.group('board'));
  for (final text in ['first', 'second']) {
    storage.entries.clear();
    await client.inbox.thread(bob).enqueue(text);
    expect(storage.entries.values.where((value) => value.contains(text)).length, 1);
  }
  board.retry(board.snapshot.outbox.single); // which would save it again
  await client.close();
  expect([for (final key in storage.entries.keys) key.split('-')[1]], ['device', 'outbox']);
}

Future<void> fuzzViews() async {
  final (sound, random) = (await sample(), Random(1));
  final wrong =
      jsonDecode('[null,true,-1,3,1e99,"","-7","x","${'9' * 30}",[1,{}],{}]') as List<Object?>;
  Object? damage(Object? json) => switch (json) {
    _ when random.nextInt(25) == 0 => wrong[random.nextInt(wrong.length)],
    Json() => json.map((name, value) => MapEntry(name, damage(value))),
    List<Object?>() => json.map(damage).toList(),
    _ => json,
  };
  final lengths = <int>{};
  for (var i = 0; i < 200; i++) {
    final entries = await sound.readAll();
    for (final key in [...entries.keys.where((key) => key.contains('-view-'))]..sort()) {
      final text = jsonEncode(damage(jsonDecode(entries[key]!)));
      entries[key] = i % 10 == 0 ? text.substring(0, random.nextInt(text.length)) : text;
    }
    final client = await coldStart(MemoryStorage(entries));
    final thread = client.inbox.thread(bob).snapshot;
    expect((thread.outbox.single.text, client.inbox.snapshot.error), ('unsent', null));
    lengths.add(thread.messages.length);
    await client.close();
    expect(entries.values.where((value) => value.contains('unsent')).length, 1);
  }
  expect([...lengths]..sort(), [0, 3]);
}

Future<void> fullStorage() async {
  final storage = await sample();
  final client = await coldStart(storage);
  storage.capacity = storage.size;
  await client.inbox.thread(bob).enqueue('important');
  expect(storage.entries.values.any((value) => value.contains('important')), true);
}

Future<void> owners() async {
  final (node, storage) = (await FakeNode.start(), await sample());
  final client = await coldStart(storage, node..tenant = 'other');
  final thread = client.inbox.thread(bob);
  await thread.enqueue('of other');
  expect((await node.next('send'))['payload'], 'of other');
  expect((thread.snapshot.messages.length, thread.snapshot.outbox.length), (0, 1));
  expect(client.inbox.snapshot.conversations.length, 0);

  // The source of tokens changes the account while the client runs.
  node
    ..tenant = ''
    ..send({'type': 'kick', 'code': 111});
  expect((await node.next('send'))['payload'], 'unsent');
  expect(thread.snapshot.outbox.single.text, 'unsent');
  await client.close();
  await client.eraseSaved();
  expect(storage.entries.values.single.contains('of other'), true);
  await node.close();
}

Future<void> eraseWithoutOwner() async {
  final storage = await sample();
  storage.entries.removeWhere((key, _) => key.endsWith('-position'));
  final client = connect('ann/phone', storage: storage);
  await client.close();
  await client.eraseSaved();
  expect(storage.entries.length, 0);
}

Future<void> bounds() async {
  final storage = MemoryStorage({});
  final client = connect('bounded', storage: storage, saveViews: true);
  await [
    for (var i = 0; i < 11; i++) store(client, 'peer$i', 'hello'),
    for (var i = 0; i < 3; i++) store(client, 'peer1', 'x' * 60000),
    for (var i = 0; i < 40; i++) store(client, 'peer2', '$i'),
  ].wait;
  final threads = [for (var i = 0; i < 11; i++) client.inbox.thread(Recipient.user('peer$i'))];
  for (final thread in threads) {
    await for (final snapshot in thread.snapshots) {
      if (!snapshot.isStale && !snapshot.hasMore) break;
      thread.loadMore();
    }
  }
  expect([for (final thread in threads.take(4)) thread.snapshot.messages.length], [0, 2, 30, 1]);
  await client.close();
  expect(storage.entries.keys.where((key) => key.contains('-view-')).length, 1 + 10);
}

Future<void> reopened() async {
  final client = connect('reopener');
  await store(client, 'reopened', 'hello');
  final thread = client.inbox.thread(const Recipient.user('reopened'));
  await thread.snapshots.firstWhere((s) => s.messages.isNotEmpty);
  expect(thread.snapshot.messages.length, 0);
  expect((await thread.snapshots.first).messages.length, 0);
}

Future<void> longGap() async {
  final (phone, friend) = (connect('away'), connect('talker'));
  final thread = phone.inbox.thread(const Recipient.user('talker'));
  await store(friend, 'away', 'first');
  final firsts = <String>{};
  thread.snapshots.listen((s) => firsts.addAll(s.messages.take(1).map((m) => m.text)));
  await thread.snapshots.firstWhere((s) => !s.isStale);
  phone.setInBackground(true);
  await phone.states.firstWhere((state) => state is Resting);
  await [for (var i = 0; i < 70; i++) store(friend, 'away', '$i')].wait;
  await friend.recall(const Recipient.user('away'), BigInt.one);
  phone.setInBackground(false);
  final shown = await thread.snapshots.firstWhere((s) => !s.isStale);
  expect((shown.messages.length, shown.messages.first.isRecalled), (71, true));
  expect(firsts, {'first', ''});
}

Future<void> waiting() async {
  final node = await FakeNode.start();
  final thread = connect('limited', at: node.url).inbox.thread(bob);
  await thread.enqueue('regretted');
  final send = await node.next('send');
  node.send({'type': 'result', 'id': send['id'], 'code': 13, 'retry_ms': 3600000});
  final shown = await thread.snapshots.firstWhere((s) => s.outbox.single.waiting != null);
  final message = shown.outbox.single;
  expect((message.waiting?.code, message.error), (Code.rateLimited, null));
  thread.discard(message);
  expect(await thread.cancel(message), true);
  expect(thread.snapshot.outbox.length, 0);
  await node.close();
}
