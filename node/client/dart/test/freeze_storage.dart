/// Writes a sample of a storage with a thread that was open in the middle, a refused message and a
/// pending one. Run it with a release's SDK, against a new node with --dev where the group "board" is
/// private: `dart test/freeze_storage.dart ws://127.0.0.1:7902 test/samples/storage-RELEASE`.
library;

import 'package:imroute/imroute.dart';

import 'support.dart';

Future<void> main(List<String> args) async {
  final [address, place] = args;
  final bob = connect('bob', at: address);
  for (var i = 1; i <= 100; i++) {
    await store(bob, 'ann', 'm$i');
  }
  await bob.close();

  final storage = Storage.at(place);
  final ann = connect('ann/phone', at: address, storage: storage, saveViews: true);
  final board = ann.inbox.thread(const Recipient.group('board'));
  await board.enqueue('refused');
  await board.snapshots.firstWhere((s) => s.outbox.single.error != null);
  final thread = ann.inbox.thread(const Recipient.user('bob'))..openAt(BigInt.from(40));
  await thread.snapshots.firstWhere((s) => s.hasNewer);
  await ann.close();

  final offline = connect('ann/phone', at: '$address/nowhere', storage: storage, saveViews: true);
  await offline.inbox.thread(const Recipient.user('bob')).enqueue('größe', data: '[1]');
  await offline.close();
}
