import '../api/conversation.dart';
import '../api/errors.dart';
import '../api/message.dart';
import '../api/recipient.dart';
import 'calls.dart';
import 'frame.dart';
import 'session.dart';

/// The calls that both the app and the views make. They do not wake a resting client.
extension Queries on Session {
  Future<List<Message>> fetch(
    Recipient peer, {
    BigInt? before,
    BigInt? after,
    int? limit,
    OnLoss onLoss = OnLoss.repeat,
  }) async {
    final fields = {'type': 'fetch', 'before': before, 'after': after, 'limit': limit};
    final call = Call({
      ...fields,
      ...peer.peerFields,
      if (after == BigInt.zero) 'first': '1',
    }, onLoss: onLoss);
    await calls.add(call);
    return List.unmodifiable(call.parts.map((entry) => messageOf(entry, user)));
  }

  Future<ConversationPage> list({
    Recipient? only,
    BigInt? before,
    int? limit,
    OnLoss onLoss = OnLoss.repeat,
  }) async {
    final fields = {'type': 'list', ...?only?.peerFields, 'before': before, 'limit': limit};
    final call = Call(fields, onLoss: onLoss);
    final result = await calls.add(call);
    return pageOf(call.parts, result, user);
  }

  Future<int> countUnread({OnLoss onLoss = OnLoss.repeat}) async =>
      (await calls.add(Call({'type': 'unread'}, onLoss: onLoss))).integer('count');

  /// Makes a change that the node does not send back. Without a result, the views must read it.
  Future<Frame> change(Call call) async {
    try {
      return await calls.add(call);
    } on ImrouteException catch (error) {
      if (error.isOutcomeUnknown && call.onLoss == OnLoss.repeat) sync.views.reload();
      rethrow;
    }
  }

  /// Sends a `mark` or a `recall`.
  Future<void> changeOwn(String type, Recipient peer, BigInt seq, {OnLoss onLoss = OnLoss.repeat}) {
    final fields = {'type': type, ...peer.peerFields, 'seq': '$seq'};
    return change(
      Call(fields, onLoss: onLoss, onSuccess: (_) => sync.onOwnChange({...fields, 'client': id})),
    );
  }

  /// Stores a message, and returns its `seq`.
  Future<BigInt> store(
    Recipient peer,
    Fields more, {
    Duration? timeout,
    OnLoss onLoss = OnLoss.repeat,
  }) async {
    void tellViews(Frame result) =>
        sync.onOwnChange({'type': 'stored', ...peer.peerFields, 'seq': result.text('seq')});
    final fields = {'type': 'send', ...peer.peerFields, 'keep': true, ...more};
    final call = Call(fields, timeout: timeout, onLoss: onLoss, onSuccess: tellViews);
    return (await change(call)).big('seq');
  }
}
