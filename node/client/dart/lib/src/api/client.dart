import 'dart:async';
import 'dart:math';
import 'dart:typed_data';

import '../core/calls.dart';
import '../core/frame.dart';
import '../core/hash.dart';
import '../core/queries.dart';
import '../core/services.dart';
import '../core/session.dart';
import '../views/views.dart';
import 'conversation.dart';
import 'errors.dart';
import 'events.dart';
import 'inbox.dart';
import 'message.dart';
import 'options.dart';
import 'recipient.dart';
import 'results.dart';
import 'storage.dart';
import 'writer.dart';

/// Which result the sender of a live message waits for.
enum Ack {
  /// None. The call ends when the message is written to this client's connection.
  none,

  /// The recipient's SDK has the message. A broadcast was written to the connections.
  owner,

  /// The recipient has handled the message.
  client,
}

/// A client of an imroute cluster. It connects by itself, and again after each failure.
///
/// Calls wait for the connection, and are retried over the next one without taking effect twice.
/// [send] and [store] return a [SendResult]. All other calls fail with an [ImrouteException].
final class Imroute {
  /// Starts a client with the id [id], such as `ann/phone`, at any of [urls].
  ///
  /// - [token] is needed unless the nodes are in development mode. Only then does [tenant] decide
  ///   the tenant. It always keeps the entries of different tenants apart in a [storage].
  /// - [catchUp] adds the missed stored messages to [events]. The [inbox] does not need it.
  /// - [storage] keeps the outbox, unsent read marks and the position of [catchUp] while the app is
  ///   not running.
  /// - [saveViews] also keeps the list and the last page of ten recent threads there, unencrypted,
  ///   so that a start without a network shows them. Call [eraseSaved] at a logout. They are also
  ///   erased when the cluster ends the client with [Code.kicked], [Code.forbidden] or
  ///   [Code.badToken].
  /// - With [newestFirst], an open thread that has missed more than a page shows only the newest
  ///   one, and `loadMore` brings the rest. Otherwise it first reads all that it has missed, up to
  ///   1,000 messages.
  /// - [authorities] are certificates in PEM, which replace those that the system trusts. A browser
  ///   ignores them.
  /// - A client that has lost its connection ends if another one has taken its id meanwhile. If
  ///   [returnIfFree] is false, it takes the id back.
  /// - A client that was cut off for up to 30 s gets the broadcasts that it has missed, once
  ///   and in order, unless [resume] is false. [onResume] is called after each return, in order with
  ///   [events]. Its argument is true for a gap, which can also come without a return: messages
  ///   may be lost, so reload what they would have changed. Without it, a gap is logged if the app
  ///   uses [events].
  /// - [timeout] bounds each call, including its wait for a connection. A node gives a live
  ///   message or a request at most 60 s, and such a call is refused if it names more itself.
  /// - [restAfter] is the time in the background without a call until the connection is closed.
  ///
  /// Throws an [ArgumentError] if a URL, a number or a certificate is wrong, or if [saveViews] has
  /// no [storage].
  Imroute({
    required List<String> urls,
    required String id,
    TokenSource? token,
    String? tenant,
    CatchUp? catchUp,
    Storage? storage,
    bool saveViews = false,
    bool newestFirst = false,
    String? authorities,
    bool returnIfFree = true,
    bool resume = true,
    void Function(bool gap)? onResume,
    Duration timeout = const Duration(seconds: 10),
    Duration restAfter = const Duration(seconds: 30),
  }) : _session = Session((
         urls: urls,
         id: id,
         token: token,
         tenant: tenant,
         catchUp: catchUp,
         storage: storage,
         authorities: authorities,
         returnIfFree: returnIfFree,
         resume: resume,
         onResume: onResume,
         timeout: timeout,
         restAfter: restAfter,
       )) {
    if (timeout <= Duration.zero) throw ArgumentError.value(timeout, 'timeout', 'must be positive');
    RangeError.checkValueInInterval(catchUp?.limit ?? 1, 1, 1000, 'catchUp.limit');
    if (saveViews && storage == null) throw ArgumentError('saveViews needs a storage');
    _views = Views(_session, saveViews: saveViews, newestFirst: newestFirst);
    _session.start();
  }

  final Session _session;
  late final Views _views;
  late final Inbox _inbox = createInbox(_views..start());

  /// The client's id. The token may decide another one than was asked for.
  String get id => _session.id;

  /// The state of the connection.
  ClientState get state => _session.state.value;

  /// The present [state], and then its changes. A state that passes quickly may be left out.
  Stream<ClientState> get states => _session.state.stream;

  /// Completes after the first login, however long that takes. It fails if the client ends first.
  Future<void> get connected => _session.welcomed;

  /// Completes with the reason when the client has stopped permanently.
  Future<ImrouteException> get done => _session.done;

  /// Messages and changes. Listen before the first `await`: without `catchUp`, events that find no
  /// listener are dropped.
  ///
  /// A message is acknowledged, and the position is saved, when the listeners have returned and none
  /// is paused. So the body of an `await for` may take its time. If 16 MiB of events wait for it,
  /// live messages are dropped, and stored ones are requested again later.
  ///
  /// If a listener throws, or a loop ends in the middle of its body, the message is not acknowledged
  /// and the position stays before it. A stream cannot tell `break` from an exception, so stop with
  /// `firstWhere` or `takeWhile` instead.
  Stream<ClientEvent> get events => _session.events.stream;

  /// The list of conversations, and their threads.
  Inbox get inbox => _inbox;

  /// Tests the connection after a change of network, and logs in at once if it is dead.
  ///
  /// A resting client wakes only if its outbox has messages.
  void checkNow() {
    if (_session.rest.isResting && _views.outbox.isSending) _session.rest.wake();
    _session.checkNow();
  }

  /// Reports whether the user has left the app.
  ///
  /// In the background, the client holds back no push notification, and soon rests. A call, or the
  /// return to the foreground, wakes it, and it catches up.
  void setInBackground(bool isInBackground) => _session.setInBackground(isInBackground);

  /// Frees the id, and fails the calls that have no result. A saved outbox stays for the next start.
  Future<void> close() => _session.close();

  /// Removes all that the storage has of this account under any device name, also its unsent
  /// messages. This client saves nothing afterwards. The account's other clients with that
  /// [SharedStorage] save no more views, and only messages that are enqueued later. All still send
  /// what they have in memory. The call needs no connection, and also works after [close].
  Future<void> eraseSaved() => _session.saved.erase();

  /// Sends a live message, which only those get who are online.
  ///
  /// With [once], a message to a client or a user never reaches a second session of a device. The
  /// result is [Uncertain] instead.
  Future<SendResult> send(
    Recipient to,
    String text, {
    Ack ack = Ack.owner,
    bool once = false,
    Duration? timeout,
  }) => _send(to, Payload.text(text), ack, once, timeout);

  /// Like [send], with a copy of [bytes] as the payload.
  Future<SendResult> sendBytes(
    Recipient to,
    List<int> bytes, {
    Ack ack = Ack.owner,
    bool once = false,
    Duration? timeout,
  }) => _send(to, Payload.bytes(Uint8List.fromList(bytes)), ack, once, timeout);

  Future<SendResult> _send(Recipient to, Payload payload, Ack ack, bool once, Duration? timeout) {
    // Nodes take once only without a kind. Such a message reaches a user's devices too.
    final tellsNode = once && to.asPeer.kind == RecipientKind.user;
    final address = tellsNode ? to.peerFields : to.fields;
    final call = Call(
      {'type': 'send', ...address, 'ack': ack.name, 'once': tellsNode, 'payload': payload},
      timeout: timeout,
      onLoss: once || to.kind == RecipientKind.service ? OnLoss.giveUp : OnLoss.repeat,
    );
    SendResult delivered(Frame result) =>
        ack == Ack.none
            ? const Written()
            : Delivered(count: max(result.integer('count'), 1), missed: result.integer('missed'));
    return _session.call(call).then(delivered).onError<ImrouteException>(_failure);
  }

  /// Stores a message in the conversation with a user or a group, with the JSON text [data].
  ///
  /// Messages of this id with the same [key] are stored once, also after a restart. For what the
  /// user types, [Thread.enqueue] is less work.
  Future<SendResult> store(
    Recipient peer,
    String text, {
    String? key,
    String? data,
    Duration? timeout,
  }) => _store(peer, Payload.text(text), key, data, timeout);

  /// Like [store], with a copy of [bytes] as the payload.
  Future<SendResult> storeBytes(
    Recipient peer,
    List<int> bytes, {
    String? key,
    String? data,
    Duration? timeout,
  }) => _store(peer, Payload.bytes(Uint8List.fromList(bytes)), key, data, timeout);

  Future<SendResult> _store(
    Recipient peer,
    Payload payload,
    String? key,
    String? data,
    Duration? timeout,
  ) {
    final fields = {if (key != null) 'instance': keyNumber(key), 'data': data, 'payload': payload};
    final stored = _awake(_session.store(peer, fields, timeout: timeout));
    return stored.then<SendResult>(Stored.new).onError<ImrouteException>(_failure);
  }

  static SendResult _failure(ImrouteException error, StackTrace _) =>
      error.isOutcomeUnknown ? Uncertain(error) : NotSent(error);

  /// Stores an open message, and returns the writer that continues it.
  Future<MessageWriter> openMessage(Recipient peer) async {
    final seq = await _awake(_session.store(peer, {'open': true}));
    return createWriter(_session, peer, seq);
  }

  /// Sends a request to a service or a client, and returns the answer.
  ///
  /// A request to a service is never retried, and neither is one with [once]. If the recipient
  /// reports a failure, the exception has its [ImrouteException.fault].
  Future<Message> request(Recipient to, String text, {bool once = false, Duration? timeout}) async {
    final isService = to.kind == RecipientKind.service;
    if (!isService && to.asPeer.kind != RecipientKind.user) {
      throw const ImrouteException(Code.badRequest, 'a request goes to a service or a client');
    }
    bool isAnswer(Frame deliver) {
      final (from, instance) = (deliver.text('from'), deliver.text('re_instance'));
      if (isService) return instance == serviceInstance(_session.instance, to.name);
      return instance == _session.welcome.text('instance') &&
          [from, userOf(from)].contains(to.name);
    }

    final call = Call(
      {
        'type': 'send',
        ...to.peerFields,
        'ack': 'owner',
        if (!isService) ...{'request': true, 'once': once},
        'payload': Payload.text(text),
      },
      timeout: timeout,
      onLoss: once || isService ? OnLoss.giveUp : OnLoss.repeat,
      isAnswer: isAnswer,
    );
    return messageOf(await _session.call(call), _session.user);
  }

  /// Answers a live message that its sender has sent as a [request]. A [fault] makes that call fail.
  Future<void> reply(Message request, String text, {int fault = 0}) =>
      _session.call(Services.answer(request.frame, text, fault));

  /// Makes this client an instance of [service], which runs up to [capacity] requests at once.
  Future<void> serve(
    String service,
    FutureOr<String> Function(Message request) handler, {
    int capacity = 64,
  }) {
    RangeError.checkValueInInterval(capacity, 1, 65535, 'capacity');
    return _session.services.serve(Recipient.service(service), handler, capacity);
  }

  /// Takes no further requests to [service].
  Future<void> stopServing(String service) =>
      _session.services.stopServing(Recipient.service(service));

  /// Joins [group] for as long as this client runs.
  ///
  /// Unless `resume` is false, the client keeps trying after this call has failed with an error that
  /// is not permanent, such as a time-out during an outage.
  Future<void> join(String group) => _session.memberships.join(Recipient.group(group));

  /// Ends a [join].
  Future<void> leave(String group) => _session.memberships.leave(Recipient.group(group));

  /// Makes the user a member of [group], whose stored messages then wait for all its devices.
  Future<void> joinPersistently(String group) async {
    await _setMembership('join', group, 'head');
    if (!_session.sync.isWanted) await join(group); // no sync puts the next session into the group
  }

  /// Ends the user's membership in [group].
  Future<void> leavePersistently(String group) async {
    await _setMembership('leave', group, 'leave');
    await leave(group);
  }

  Future<void> _setMembership(String type, String group, String change) {
    void tellViews(Frame _) =>
        _session.sync.onOwnChange({'type': change, 'kind': 'group', 'to': group});
    final call = Call({'type': type, 'to': group, 'keep': true}, onSuccess: tellViews);
    return _awake(_session.change(call));
  }

  /// Whether the client or user [id] is online: the present state, and then each change.
  Stream<Presence> watch(String id) => _session.watches.ofId(id);

  /// The users who are connected to [group]: the present ones, and then the set after each change.
  Stream<Set<String>> watchGroup(String group) => _session.watches.ofGroup(group);

  /// Returns up to [limit] stored messages, oldest first: the last ones [before] that number, the
  /// first ones [after] it, or else the end of the conversation. An empty page ends the paging.
  Future<List<Message>> history(Recipient peer, {BigInt? before, BigInt? after, int? limit}) =>
      _awake(_session.fetch(peer, before: before, after: after, limit: limit));

  /// Returns a page of the user's conversations. [before] is the `next` of the page before it.
  Future<ConversationPage> conversations({BigInt? before, int? limit}) =>
      _awake(_session.list(before: before, limit: limit));

  /// Returns the conversation with [peer], or null if the user has none.
  Future<Conversation?> conversation(Recipient peer) async =>
      (await _awake(_session.list(only: peer))).conversations.firstOrNull;

  /// Returns the number of unread messages in all conversations that are not muted.
  Future<int> unread() => _awake(_session.countUnread());

  /// Returns up to 100 persistent members of [group], sorted by name, from the one [after] that user.
  Future<List<Member>> members(String group, {String? after}) async {
    final parts = await _ask({'type': 'roster', 'kind': 'group', 'to': group, 'client': after});
    return [for (final part in parts) Member(part.text('client'), part.big('read'))];
  }

  /// Records that the user has read the messages up to [seq].
  Future<void> markRead(Recipient peer, BigInt seq) =>
      _awake(_session.changeOwn('mark', peer, seq));

  /// Deletes the payload of one of the user's messages.
  Future<void> recall(Recipient peer, BigInt seq) =>
      _awake(_session.changeOwn('recall', peer, seq));

  /// Replaces the text of one of the user's messages, with [ifVersion] only at that [Message.version].
  Future<void> edit(Recipient peer, BigInt seq, String text, {BigInt? ifVersion}) {
    final fields = {'seq': seq, 'if_version': ifVersion, 'payload': Payload.text(text)};
    return _change('edit', peer, fields);
  }

  /// Sets the user's reaction [key] on a message.
  Future<void> react(Recipient peer, BigInt seq, String key) =>
      _change('react', peer, {'seq': seq, 'key': key});

  /// Takes the user's reaction [key] back.
  Future<void> unreact(Recipient peer, BigInt seq, String key) =>
      _change('unreact', peer, {'seq': seq, 'key': key});

  /// Ends an open message whose author lets this user stop it.
  Future<void> stop(Recipient peer, BigInt seq) => _change('stop', peer, {'seq': seq});

  /// Sets [Conversation.isMuted] for all devices of the user.
  Future<void> setMuted(Recipient peer, bool isMuted) =>
      _change('prefer', peer, {'set_muted': true, 'muted': isMuted});

  /// Sets [Conversation.ownData] for all devices of the user.
  Future<void> setOwnData(Recipient peer, String? data) =>
      _change('prefer', peer, {'set_own_data': true, 'own_data': data});

  /// Keeps the messages of [user] from reaching this client's user.
  Future<void> block(String user) => _change('block', Recipient.user(user), {});

  /// Ends a [block].
  Future<void> unblock(String user) => _change('unblock', Recipient.user(user), {});

  /// Returns the users who are blocked, sorted by name.
  Future<List<String>> blocked() async => [
    for (final part in await _ask({'type': 'blocked'})) ...part.list<String>('ids'),
  ];

  Future<void> _change(String type, Recipient peer, Fields more) =>
      _session.call(Call({'type': type, ...peer.peerFields, ...more}));

  Future<List<Frame>> _ask(Fields fields) async {
    final call = Call(fields);
    await _session.call(call);
    return call.parts;
  }

  Future<T> _awake<T>(Future<T> call) => _session.rest.during(call);
}
