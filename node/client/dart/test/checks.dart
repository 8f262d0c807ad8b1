/// What the scenarios do not show. The arguments are the URL of a node in development mode, its URL
/// behind TLS, the certificate for that, an empty folder, and that of the samples. The program
/// exits only if the SDK leaves no timer or socket behind.
library;

import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:math';

import 'package:imroute/imroute.dart';
import 'package:imroute/src/api/conversation.dart';
import 'package:imroute/src/api/message.dart';
import 'package:imroute/src/core/frame.dart';
import 'package:imroute/src/core/hash.dart';
import 'package:imroute/src/core/race.dart';

import 'delivery_checks.dart';
import 'fake_node.dart';
import 'offline_checks.dart';
import 'support.dart';

Future<void> main(List<String> args) async {
  url = args[0];
  tlsUrl = args[1];
  authority = args[2];
  folder = args[3];
  samples = args[4];
  for (final MapEntry(key: name, value: check) in checks.entries) {
    print(name);
    await Future.sync(check).timeout(patience);
    await clients.map((client) => client.close()).wait;
    clients.clear();
  }
}

final checks = <String, FutureOr<void> Function()>{
  'hashes are those of the protocol': hashes,
  'wrong frames are refused or harmless': fuzzFrames,
  'reactions have the order of the store': orderOfReactions,
  'a private authority can be trusted': privateAuthority,
  'a failure to connect names its cause': causes,
  'a join outlasts its call, and a dropped message is a gap': resume,
  'stored messages with the lower numbers of another cluster are new': lowerNumbers,
  'checkNow replaces a dead connection': checkNow,
  'a login avoids a draining node only while the old connection lasts': avoidsNode,
  'former nodes delay no return, and get few handshakes': formerNodes,
  'a slow node gets its turn after a quick one has refused the token': slowNode,
  'a client dials in turn while 256 others dial': manyRaces,
  'a client rests in the background, and catches up': rest,
  'the position waits for the listener, and survives a restart': position,
  'a slow listener loses no stored message': slowListener,
  'repeated messages keep their order': orderOfRepeats,
  'a storage of version 1 opens': savedSample,
  'requests have faults, and a message with once is not repeated': requests,
  'the list and a thread have pages': pages,
  'groups have members, and users can be blocked': groups,
  'what is no valid text is not repaired': invalidText,
  'the refusal of an old node names the remedy': oldNode,
  ...deliveryChecks,
  ...offlineChecks,
};

void hashes() {
  expect(keyNumber('order-17'), '8262151088296910289');
  expect(serviceInstance(BigInt.parse('81985529216486895'), 'clock'), '3333851014564556559');
  expect(visibleInstance(BigInt.from(901), '', 'alice/phone'), '17990959458044552859');
  const twoBlocks = 'abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq'; // of FIPS 180-4
  expect(sha256(ascii.encode(twoBlocks)).take(4).toList(), [0x24, 0x8d, 0x6a, 0x61]);
}

void fuzzFrames() {
  final random = Random(1);
  T any<T>(List<T> values) => values[random.nextInt(values.length)];
  final types = ['head', 'entry', 'recall', ...revisionTypes];
  const names = ['seq', 'at', 'time', 'edited', 'offset', 'end', 'open', 'payload', 'payload_b64'];
  final values = jsonDecode('[null,true,-1,3,1e99,"","7","/w==","${'9' * 18}",[1,{"key":2}],{}]');
  var parsed = 0;
  for (var i = 0; i < 5000; i++) {
    final text = jsonEncode({
      'type': any(types),
      for (final name in [...names, 'reactions', 'count'])
        if (random.nextBool()) name: any(values as List<Object?>),
    });
    final Frame frame;
    try {
      frame = Frame.parse(i % 10 == 0 ? text.substring(random.nextInt(text.length)) : text);
    } on FormatException {
      continue;
    }
    final message = messageOf(frame, 'ann').apply(frame);
    expect(message.text.length <= message.bytes.length, true);
    expect(pageOf([frame], frame, 'ann').conversations.length, frame.type == 'head' ? 1 : 0);
    parsed++;
  }
  expect(parsed > 2500, true);
}

void orderOfReactions() {
  var message = messageOf(Frame(const {}), 'ann');
  for (final (i, key) in ['👍', 'yes', '！', 'no'].indexed) {
    message = message.apply(Frame({'type': 'react', 'at': '${i + 1}', 'key': key, 'count': 1}));
  }
  expect(message.reactions.map((reaction) => reaction.key).toList(), ['no', 'yes', '！', '👍']);
}

Future<void> privateAuthority() async {
  await connect('trusting', at: tlsUrl, authorities: authority).connected;
  final other = connect('doubting', at: tlsUrl);
  await other.states.firstWhere((s) => s is Connecting && '${s.error}'.contains('CERTIFICATE'));
}

Future<void> avoidsNode() async {
  final node = await FakeNode.start();
  final (asked, token) = (Completer<void>(), Completer<String>());
  var tokens = 0;
  final client = Imroute(
    urls: [node.url],
    id: 'mover',
    token: () {
      if (++tokens == 1) return 'first';
      if (tokens == 2) asked.complete();
      return token.future;
    },
  );
  clients.add(client);
  await node.next('login');
  node.send({'type': 'goaway', 'code': 105});
  await asked.future;
  node.send({'type': 'kick', 'code': 105});
  await client.states.firstWhere((state) => state is! Connected);
  token.complete('second');
  expect((await node.next('login'))['node'], null);
  await node.close();
}

Future<void> formerNodes() async {
  final node = await FakeNode.start();
  final handshakes = <Socket>[];
  final former = [
    for (var i = 0; i < 10; i++)
      (await ServerSocket.bind(InternetAddress.loopbackIPv4, 0))..listen(handshakes.add),
  ];
  final client = connect('returner', at: node.url);
  await node.next('login');
  await client.connected;
  final addrs = [for (final server in former) '127.0.0.1:${server.port}'];
  node.send({'type': 'goaway', 'code': 105, 'addrs': addrs});
  node.send({'type': 'kick', 'code': 105});
  await node.next('login');
  expect(handshakes.length <= 3, true);
  for (final socket in handshakes) {
    socket.destroy();
  }
  await [node.close(), ...former.map((server) => server.close())].wait;
}

Future<void> manyRaces() async {
  Race race() => Race(
    (_) => throw StateError('no address to dial'),
    plan: [],
    known: [],
    last: null,
    timeout: 0,
    pause: 0,
  );
  final others = [for (var i = 0; i < 256; i++) race()];
  expect(await dialsOfALogin(const Duration(milliseconds: 500)), 1);
  others.removeLast().stop();
  expect(await dialsOfALogin(const Duration(seconds: 2)), 2);
  for (final other in others) {
    other.stop();
  }
}

/// Logs in with the addresses of two nodes that have this latency.
Future<int> dialsOfALogin(Duration latency) async {
  final (a, b) = await (FakeNode.start(), FakeNode.start()).wait;
  for (final node in [a, b]) {
    node.latency = latency;
    node.next('login').ignore();
  }
  final client = Imroute(urls: [a.url, b.url], id: 'one-of-many');
  await client.connected;
  await client.close();
  await [a.close(), b.close()].wait;
  return a.handshakes + b.handshakes;
}

Future<void> slowNode() async {
  final (slow, keyless) = await (FakeNode.start(), FakeNode.start()).wait;
  slow.latency = const Duration(milliseconds: 500);
  keyless.lacksKey = true;
  final client = Imroute(urls: [slow.url, keyless.url], id: 'patient');
  clients.add(client);
  slow.next('login').ignore();
  await client.connected;
  await [slow.close(), keyless.close()].wait;
}

Future<void> checkNow() async {
  final node = await FakeNode.start();
  final client = connect('moved', at: node.url);
  final first = await node.next('login');
  await client.connected;
  node.answersPings = false;
  client.checkNow();
  await node.next('ping');
  expect((await node.next('login'))['instance'], first['instance']);
  client.setInBackground(true);
  await client.states.firstWhere((state) => state is Resting);
  await node.close();
}

Future<void> rest() async {
  final (phone, friend) = (connect('resting/phone'), connect('friend'));
  final thread = phone.inbox.thread(const Recipient.user('friend'));
  final shown = thread.snapshots.firstWhere((s) => s.messages.length == 2);
  await phone.connected;
  phone.setInBackground(true);
  await friend.watch('resting').firstWhere((presence) => !presence.isOnline);
  await store(friend, 'resting', 'one');
  phone.checkNow();
  expect(phone.state is Resting, true);
  expect(await phone.unread(), 1);
  await phone.states.firstWhere((state) => state is Resting);
  await store(friend, 'resting', 'two');
  phone.setInBackground(false);
  expect((await shown).messages, '[friend: one, friend: two]');
}

Future<void> position() async {
  final writer = connect('writer');
  await store(writer, 'restarted', 'handled');
  await store(writer, 'restarted', 'interrupted');
  Imroute start() => connect('restarted', catchUp: const CatchUp(), storage: Storage.at(folder));
  final first = start();
  await for (final event in first.events) {
    if (event case MessageReceived(message: Message(text: 'interrupted'))) {
      await Future<void>.value();
      await first.close();
    }
  }
  expect((await messagesOf(start()).first).text, 'interrupted');
}

Future<void> slowListener() async {
  const count = 20; // megabytes, which is more than the queue takes
  final node = await FakeNode.start();
  final client = connect('slow', at: node.url, catchUp: const CatchUp());
  Future<void> replay() async {
    final sync = await node.next('sync');
    for (var at = int.parse('${sync['at'] ?? 0}') + 1; at <= count; at++) {
      node.send({'type': 'deliver', 'epoch': '1', 'at': '$at', 'payload': 'x' * (1 << 20)});
    }
    node.send({'type': 'result', 'id': sync['id'], 'code': 200, 'at': '$count'});
  }

  await replay();
  client.unread().ignore();
  await node.next('unread'); // it follows the result, so all messages have arrived
  final received = messagesOf(client).take(count).map((message) => message.at).toList();
  await replay();
  expect(await received, [for (var at = 1; at <= count; at++) at]);
  await node.close();
}

Future<void> orderOfRepeats() async {
  const count = 10;
  final node = await FakeNode.start();
  final client = connect('ordered', at: node.url);
  final stored = [for (var i = 0; i < count; i++) store(client, 'bob', '$i')].wait;
  for (final code in [Code.unavailable.number, 14]) {
    for (var i = 0; i < count; i++) {
      final send = await node.next('send');
      expect(send['payload'], i);
      node.send({'type': 'result', 'id': send['id'], 'code': code});
    }
  }
  await stored;
  await node.close();
}

Future<void> savedSample() async {
  final storage = Storage.at('$folder/sample');
  await storage.readAll();
  for (final entry in (await Storage.at('$samples/storage-1').readAll()).entries) {
    await storage.write(entry.key, entry.value);
  }
  final node = await FakeNode.start();
  final positioned = connect(
    'saved/phone',
    at: node.url,
    catchUp: const CatchUp(),
    storage: storage,
  );
  expect((await node.next('sync'))['at'], '18446744073709551613');
  await positioned.close();
  await node.close();

  final client = connect('saved/phone', storage: storage);
  final thread = client.inbox.thread(const Recipient.user('reader'));
  final sent = await thread.snapshots.firstWhere((s) => s.messages.length == 2 && s.outbox.isEmpty);
  expect(sent.messages.map((m) => (m.text, m.data)).toList(), [('first', null), ('größe', '[1]')]);
  final closed = client.inbox.thread(const Recipient.group('closed'));
  expect(closed.snapshot.outbox.single.error, 'forbidden: no');
  closed.discard(closed.snapshot.outbox.single);
  await client.close();
  expect(
    {for (final key in (await storage.readAll()).keys) key.split('-')[1]},
    {'device', 'position'},
  );
}

Future<void> requests() async {
  final (caller, callee) = (connect('caller'), connect('callee'));
  messagesOf(callee).listen((m) => callee.reply(m, 'why', fault: int.parse(m.text)).ignore());
  await callee.connected;
  const to = Recipient.client('callee');
  expect((await caller.request(to, '0')).text, 'why');
  for (final (fault, code) in [(90, Code.unavailable), (91, Code.unknown), (7, Code.refused)]) {
    final error = await errorOf(caller.request(to, '$fault'));
    expect((error.code, error.fault), (code, fault));
  }

  final node = await FakeNode.start();
  final client = connect('once', at: node.url);
  final asked = errorOf(client.request(to, 'pay', once: true));
  final frame = await node.next('send');
  expect((frame['once'], frame['request']), (true, true));
  client.send(const Recipient.user('bob'), 'paid', once: true).ignore();
  final toUser = await node.next('send');
  expect((toUser['once'], toUser['kind']), (true, null));
  node.send({'type': 'kick', 'code': 111});
  expect((await asked).code, Code.unknown);
  await node.close();
}

Future<void> pages() async {
  final (many, few) = (connect('many'), connect('few'));
  await [for (var i = 0; i < 40; i++) store(few, 'many', '$i')].wait;
  await [for (var i = 0; i < 60; i++) store(many, 'user$i', 'hello')].wait;
  final inbox = many.inbox;
  final first = await inbox.snapshots.firstWhere((s) => !s.isLoading);
  expect((first.conversations.length, first.hasMore, first.unread), (50, true, 40));

  final thread = inbox.thread(const Recipient.user('few'));
  thread.snapshots.listen(null);
  final end = await thread.snapshots.firstWhere((s) => !s.isLoading && s.conversation != null);
  expect((end.messages.length, end.hasMore), (30, true));
  thread.loadMore();
  await thread.snapshots.firstWhere((s) => s.messages.length == 40 && !s.hasMore);
  thread.markRead();
  await inbox.snapshots.firstWhere((s) => s.unread == 0);
  inbox.loadMore();
  await inbox.snapshots.firstWhere((s) => s.conversations.length == 61 && !s.hasMore);
  await many.setMuted(thread.peer, true);
  await many.setOwnData(thread.peer, 'pinned');
  await thread.snapshots.firstWhere((s) => s.conversation!.ownData == 'pinned');
  expect(thread.snapshot.conversation!.isMuted, true);
}

Future<void> groups() async {
  final client = connect('member');
  await client.joinPersistently('club');
  expect((await client.members('club')).single.user, 'member');
  await client.join('lobby');
  await client.watchGroup('lobby').firstWhere((users) => users.contains('member'));
  final bytes = messagesOf(connect('binary', catchUp: const CatchUp())).first;
  await client.storeBytes(const Recipient.user('binary'), [0, 255]);
  expect((await bytes).bytes, [0, 255]);
  await client.block('mallory');
  expect(await client.blocked(), ['mallory']);
  await client.unblock('mallory');
  expect(await client.blocked(), <String>[]);
}

Future<void> causes() async {
  final wrong = {
    tlsUrl: 'CERTIFICATE_VERIFY_FAILED',
    tlsUrl.replaceFirst('wss:', 'ws:'): 'needs wss://',
    url.replaceFirst('ws:', 'wss:'): 'that the port has TLS',
  };
  for (final MapEntry(key: at, value: cause) in wrong.entries) {
    await connect(
      'lost',
      at: at,
    ).states.firstWhere((state) => state is Connecting && '${state.error}'.contains(cause));
  }
  await connect('marked', at: tlsUrl, authorities: '\ufeff$authority').connected;
}

Future<void> invalidText() async {
  final utf16 = authority.split('').join('\x00');
  final refusal = await Future(
    () => connect('wide', at: tlsUrl, authorities: utf16),
  ).then((_) => '', onError: (Object error) => '$error');
  expect(refusal.contains('authorities has NUL characters, as UTF-16'), true);

  final place = await Directory(folder).createTemp();
  await File('${place.path}/a.imroute').writeAsString('größe', encoding: latin1);
  expect(await Storage.at(place.path).readAll(), {'a': ''});
}

Future<void> oldNode() async {
  final node = await FakeNode.start();
  final refusal = errorOf(connect('bob', at: node.url).connected);
  node.revision = 5;
  await node.next('login');
  const remedy = 'upgrade the cluster to 0.10.0 or later';
  expect(await refusal, 'refused: node n1 is too old for this SDK: $remedy');
  await node.close();
}

Future<void> lowerNumbers() async {
  final node = await FakeNode.start();
  final client = Imroute(urls: [node.url], id: 'bob');
  clients.add(client);
  final messages = client.events.where((event) => event is MessageReceived).cast<MessageReceived>();
  final texts = messages.take(5).map((event) => event.message.text).join(' ');
  client.join('lobby').ignore();
  await node.next('join');
  const deliver = {'type': 'deliver', 'kind': 'group', 'to': 'lobby', 'from': 'ann', 'epoch': '1'};
  for (final at in [50, 52, 7, 7, 8, 52, 53]) {
    node.send({...deliver, 'seq': '$at', 'at': '$at', 'payload': '$at'});
  }
  expect(await texts, '50 52 7 8 53');
  await node.close();
}

Future<void> resume() async {
  final node = await FakeNode.start();
  final gap = Completer<bool>();
  final client = Imroute(
    urls: [node.url],
    id: 'bob',
    onResume: gap.complete,
    timeout: const Duration(milliseconds: 1),
  );
  clients.add(client);
  expect((await errorOf(client.join('lobby'))).code, Code.unavailable);
  final join = await node.next('join');
  expect(join['to'], 'lobby');

  final events = client.events.listen(null)..pause();
  const deliver = {'type': 'deliver', 'kind': 'all', 'from': 'ann', 'instance': '5', 'epoch': '1'};
  for (var id = 1; id <= 18; id++) {
    node.send({...deliver, 'id': '$id', 'payload': 'x' * (1 << 20)});
  }
  node.send({...deliver, 'kind': 'client', 'id': '19', 're': '99', 'ack': 'client'});
  await node.next('ack'); // so all were read
  events.resume();
  expect(await gap.future, true);
  await events.cancel();
  await node.close();
}
