import '../api/conversation.dart';
import '../api/message.dart';
import '../api/recipient.dart';
import 'calls.dart';
import 'frame.dart';
import 'session.dart';

/// The calls that both the app and the views make. They do not wake a resting client.
extension Queries on Session {
  Future<List<Message>> fetch(Recipient peer, {BigInt? before, BigInt? after, int? limit}) async {
    final fields = {'type': 'fetch', 'before': before, 'after': after, 'limit': limit};
    final call = Call({...fields, ...peer.peerFields, if (after == BigInt.zero) 'first': '1'});
    await calls.add(call);
    return List.unmodifiable(call.parts.map((entry) => messageOf(entry, user)));
  }

  Future<ConversationPage> list({Recipient? only, BigInt? before, int? limit}) async {
    final fields = {'type': 'list', ...?only?.peerFields, 'before': before, 'limit': limit};
    final call = Call(fields, revision: 1);
    final result = await calls.add(call);
    return pageOf(call.parts, result, user);
  }

  Future<int> countUnread() async =>
      (await calls.add(Call({'type': 'unread'}, revision: 2))).integer('count');

  /// Sends a `mark` or a `recall`.
  Future<void> changeOwn(String type, Recipient peer, BigInt seq) {
    final fields = {'type': type, ...peer.peerFields, 'seq': '$seq'};
    return calls.add(Call(fields, onSuccess: (_) => sync.onOwnChange({...fields, 'client': id})));
  }

  /// Stores a message, and returns its `seq`.
  Future<BigInt> store(Recipient peer, Fields more, {Duration? timeout, int revision = 0}) async {
    void tellViews(Frame result) =>
        sync.onOwnChange({'type': 'stored', ...peer.peerFields, 'seq': result.text('seq')});
    final fields = {'type': 'send', ...peer.peerFields, 'keep': true, ...more};
    final call = Call(
      fields,
      timeout: timeout,
      revision: more['data'] == null ? revision : 3,
      onSuccess: tellViews,
    );
    return (await calls.add(call)).big('seq');
  }
}
