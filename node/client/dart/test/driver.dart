/// The driver of the scenarios, without its input and output: see testdata/scenarios/README.md.
library;

import 'dart:async';
import 'dart:convert';

import 'package:imroute/imroute.dart';

import 'memory_storage.dart';

typedef Json = Map<String, Object?>;

extension type Command(Json _fields) {
  String? text(String name) => _fields[name] as String?;
  String need(String name) => text(name) ?? '';
  bool flag(String name) => _fields[name] == true;
  int? integer(String name) => int.tryParse(need(name));
  BigInt? big(String name) => BigInt.tryParse(need(name));
  List<String> list(String name) => [...(_fields[name] as List<Object?>).cast()];
  Recipient get to => Recipient(RecipientKind.values.byName(text('kind') ?? 'client'), need('to'));
  BigInt get seq => big('seq') ?? BigInt.zero;

  /// The copy of a repeated command that has this number.
  Command numbered(int i) => Command({..._fields, 'to': need('to').replaceFirst('#', '$i')});

  /// The descriptions of some items, or only their number if the command is brief.
  Object listed<T>(Iterable<T> items, Json Function(T) describe) =>
      flag('brief') ? items.length : items.map(describe).toList();
}

final class Driver {
  Driver(this._writeLine, {this.storageFor}) {
    _print({
      'offers': ['core', 'inbox', 'views', 'app', 'tabs', 'if-free', 'resume', 'receipts', 'costs'],
    });
  }

  final void Function(String) _writeLine;
  final Storage Function(String who)? storageFor;
  final _users = <String, User>{};
  final _storages = <String, Map<String, String>>{};

  Storage? _storageOf(Command c) {
    final name = c.text('storage');
    if (name == null) return storageFor?.call(c.need('who'));
    final entries = _storages[name] ??= {};
    if (c.flag('damaged')) {
      entries.updateAll((key, v) => key.contains('-view-') ? v.substring(0, v.length ~/ 2) : v);
    }
    return MemoryStorage(entries);
  }

  void _print(Json line) => _writeLine(jsonEncode(line, toEncodable: (number) => '$number'));

  Future<void> carryOut(String line) async {
    final fields = jsonDecode(line) as Json;
    final c = Command(fields);
    final who = c.need('who');
    final every = c.integer('every') ?? 1;
    final counts = <String, int>{};
    void report(String event, Json fields) {
      final count = counts.update(event, (count) => count + 1, ifAbsent: () => 1);
      if (count % every == 0) _print({...fields, 'who': who, 'event': event});
    }

    try {
      final user = _users[who] ??= User(c, report, _storageOf(c));
      _print({...await user.repeat(c), 'id': fields['id']});
    } on Object catch (error) {
      _print({'id': fields['id'], 'error': error is ImrouteException ? error.code.name : '$error'});
    }
  }
}

Json describe(Message m) => {
  'from': m.from,
  'text': m.text,
  if (m.peer.kind == RecipientKind.group) 'group': m.peer.name,
  'seq': m.seq,
  'at': m.at,
  'replayed': m.isReplayed,
  'recalled': m.isRecalled,
  'edited': m.editedAt != null,
  'open': m.isOpen,
  'incomplete': m.isIncomplete,
  'reactions': [
    for (final r in m.reactions) {'key': r.key, 'count': r.count, 'own': r.isOwn},
  ],
};

Json describeOutgoing(OutgoingMessage m) => {
  'text': m.text,
  'status': m.error == null ? 'pending' : 'failed',
  'waiting': m.waiting?.code.name,
};

Json summarize(Conversation c) => {
  'to': c.peer.name,
  'unread': c.unread,
  'muted': c.isMuted,
  'seq': c.seq,
  'read': c.read,
  'seen': c.seen,
  if (c.lastMessage case final last?) 'last': describe(last),
};

final class User {
  User(Command c, this._report, this._storage) {
    final tokens = c.list('tokens');
    _client = Imroute(
      urls: c.list('urls'),
      id: c.need('client'),
      token: () => tokens.length > 1 ? tokens.removeAt(0) : tokens.first,
      catchUp: c.flag('sync') ? CatchUp(since: c.big('since'), fromNow: c.flag('fromNow')) : null,
      storage: _storage,
      saveViews: c.flag('saveViews'),
      newestFirst: c.flag('newestFirst'),
      onResume: (gap) => _report('resume', {'gap': gap}),
      timeout: Duration(seconds: c.flag('app') ? 10 : 60),
      restAfter: Duration(milliseconds: c.integer('restAfterMs') ?? 30000),
    );
    if (!c.flag('app') || c.flag('listener')) _client.events.listen(_onEvent);
    if (c.flag('views') || c.flag('app')) _client.inbox; // its first use starts it
  }

  final void Function(String event, Json fields) _report;
  late final Imroute _client;
  late MessageWriter _writer;
  late Thread _lastThread;
  final Storage? _storage;
  final _observers = <Thread, StreamSubscription<ThreadSnapshot>>{};

  void _onEvent(ClientEvent event) => switch (event) {
    MessageReceived(:final message) => _report('message', describe(message)),
    MessagesRead(:final from, :final seq) || MessageRecalled(:final from, :final seq) => _report(
      'change',
      {'kind': event is MessagesRead ? 'read' : 'recalled', 'from': from, 'seq': seq},
    ),
    MessageRevised(:final kind, :final seq, :final text, :final key, :final count) => _report(
      'revision',
      {'kind': kind.name, 'seq': seq, 'text': text, 'key': key, 'count': count},
    ),
    MembershipEnded(:final of) => _report('left', {'group': of.name}),
    PositionReset() => _report('reset', {}),
    BackgroundError(:final error) => _report('error', {'text': '$error'}),
    MessagesDeleted() || ConversationChanged() => null,
  };

  Future<Json> repeat(Command c) async {
    final times = c.integer('times');
    if (times == null) return run(c);
    await Future.wait([for (var i = 0; i < times; i++) run(c.numbered(i))]);
    return {};
  }

  Future<Json> run(Command c) async {
    final (to, text) = (c.need('to'), c.need('text'));
    switch (c.need('do')) {
      case 'connect':
        if (!c.flag('app')) await _client.connected;
        unawaited(_client.done.then((error) => _report('ended', {'reason': error.code.name})));
      case 'close':
        await _client.close();
      case 'send':
        return _send(c);
      case 'request':
        return {'text': (await _client.request(c.to, text)).text};
      case 'serve':
        await _client.serve(to, (request) {
          _report('request', {'text': request.text});
          return 're: ${request.text}';
        });
      case 'join':
        await (c.flag('keep') ? _client.joinPersistently(to) : _client.join(to));
      case 'leave':
        await (c.flag('keep') ? _client.leavePersistently(to) : _client.leave(to));
      case 'watch':
        final states = _client.watch(to);
        states
            .forEach((p) => _report('presence', {'client': p.id, 'online': p.isOnline}))
            .ignore(); // the next line has the error
        await states.first;
      case 'history':
        final page = await _client.history(
          c.to,
          before: c.big('before'),
          limit: c.integer('limit'),
        );
        return {'messages': c.listed(page, describe)};
      case 'list':
        return {'conversations': c.listed(await _list(c), summarize)};
      case 'unread':
        return {'count': await _client.unread()};
      case 'markRead':
        await _client.markRead(c.to, c.seq);
      case 'recall':
        await _client.recall(c.to, c.seq);
      case 'edit':
        await _client.edit(c.to, c.seq, text);
      case 'react':
        await _client.react(c.to, c.seq, c.need('key'));
      case 'unreact':
        await _client.unreact(c.to, c.seq, c.need('key'));
      case 'block':
        await _client.block(to);
      case 'stream':
        _writer = await _client.openMessage(c.to);
        return {'seq': _writer.seq};
      case 'write':
        _writer.write(text);
      case 'end':
        await _writer.close();
      case 'inbox':
        _client.inbox.snapshots.listen((inbox) => _showInbox(c, inbox));
        _client.inbox.unsentSnapshots.listen(_showUnsent);
      case 'mute':
        await _client.setMuted(c.to, c.flag('on'));
      case 'background':
        _client.setInBackground(c.flag('on'));
      case 'checkNow':
        _client.checkNow();
      case 'erase':
        await _client.eraseSaved();
      case 'saved':
        return {'values': (await _storage?.readAll())?.values.toList()};
      case 'kill':
        if (_storage case final MemoryStorage storage) storage.detach();
        unawaited(_client.close());
      default:
        return _runOnThread(c, to.isEmpty ? _lastThread : _client.inbox.thread(c.to));
    }
    return {};
  }

  Future<Json> _runOnThread(Command c, Thread thread) async {
    final ThreadSnapshot(:messages, :outbox) = thread.snapshot;
    final outgoing = outbox.where((message) => message.text == c.need('text')).firstOrNull;
    // A reload may undo a page before any snapshot has shown it, so the call is repeated.
    Future<void> loadUntil(void Function() load, bool Function(ThreadSnapshot) isDone) =>
        thread.snapshots.any((_) {
          final now = thread.snapshot;
          if (isDone(now)) return true;
          if (!now.isStale) load();
          return _client.state is! Connected || now.error != null;
        });
    switch (c.need('do')) {
      case 'thread':
        _lastThread = thread;
        _observers.remove(thread)?.cancel().ignore();
        final seq = c.big('seq');
        seq == null ? thread.openAtEnd() : thread.openAt(seq);
        _observers[thread] = thread.snapshots.listen((s) => _showThread(c, s));
      case 'closeThread':
        await _observers.remove(thread)?.cancel();
      case 'loadOlder':
        if (!thread.snapshot.hasMore) break;
        await loadUntil(
          thread.loadMore,
          (s) => !s.hasMore || s.messages.first.seq != messages.first.seq,
        );
      case 'loadNewer':
        if (!thread.snapshot.hasNewer) break;
        await loadUntil(
          thread.loadNewer,
          (s) => !s.hasNewer || s.messages.lastOrNull?.seq != messages.lastOrNull?.seq,
        );
      case 'read':
        thread.markRead();
      case 'enqueue':
        await thread.enqueue(c.need('text'));
      case 'cancel':
        return {'cancelled': outgoing != null && await thread.cancel(outgoing)};
      case 'retry':
        if (outgoing != null) thread.retry(outgoing);
      case final other:
        throw ArgumentError('no command $other');
    }
    return {};
  }

  Future<Json> _send(Command c) async {
    final millis = c.integer('timeoutMs');
    final timeout = millis == null ? null : Duration(milliseconds: millis);
    final ack = Ack.values.byName(c.text('ack') ?? 'owner');
    return switch (await (c.flag('keep')
        ? _client.store(c.to, c.need('text'), key: c.text('key'), timeout: timeout)
        : _client.send(c.to, c.need('text'), ack: ack, timeout: timeout))) {
      Written() => {},
      Delivered() => {'reason': 'delivered'},
      Stored(:final seq) => {'reason': 'stored', 'seq': seq},
      NotSent(:final error) || Uncertain(:final error) => throw error,
    };
  }

  Future<List<Conversation>> _list(Command c) async {
    if (c.text('to') != null) return [await _client.conversation(c.to)].nonNulls.toList();
    final all = <Conversation>[];
    BigInt? next;
    do {
      final page = await _client.conversations(before: next, limit: c.integer('limit'));
      all.addAll(page.conversations);
      next = page.next;
    } while (next != null);
    return all;
  }

  void _showInbox(Command c, InboxSnapshot inbox) => _report('inbox', {
    'loading': inbox.isLoading,
    'stale': inbox.isStale,
    'error': inbox.error?.code.name,
    'more': inbox.hasMore,
    'conversations': c.listed(inbox.conversations, summarize),
    'unread': inbox.unread,
  });

  void _showUnsent(Map<Recipient, List<OutgoingMessage>> unsent) => _report('unsent', {
    'messages': [
      for (final MapEntry(key: peer, value: messages) in unsent.entries)
        for (final m in messages) {'to': peer.name, ...describeOutgoing(m)},
    ],
  });

  void _showThread(Command c, ThreadSnapshot thread) => _report('thread', {
    'to': c.text('to'),
    'kind': c.text('kind'),
    'loading': thread.isLoading,
    'stale': thread.isStale,
    'error': thread.error?.code.name,
    'more': thread.hasMore,
    'moreNewer': thread.hasNewer,
    'messages': c.listed(thread.messages, describe),
    'outbox': c.listed(thread.outbox, describeOutgoing),
    'unread': thread.conversation?.unread ?? 0,
    'seen': thread.conversation?.seen ?? 0,
  });
}
