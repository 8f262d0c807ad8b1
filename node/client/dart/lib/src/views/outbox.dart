import 'dart:async';
import 'dart:math';

import '../api/errors.dart';
import '../api/message.dart';
import '../api/recipient.dart';
import '../api/snapshots.dart';
import '../core/frame.dart';
import '../core/hash.dart';
import '../core/queries.dart';
import '../core/session.dart';

final class _Entry {
  _Entry(this.key, this.order, this.peer, this.text, this.data);

  final String key;
  final int order;
  final Recipient peer;
  final String text;
  final String? data;
  late final number = keyNumber(key);
  String? instance; // by which the conversation shows it; known after a login
  bool mayBeStored = false;
  BigInt? seq; // once it is stored
  ImrouteException? error;

  String get name => '${Outbox._prefix}$key';

  int get size => text.length + (data?.length ?? 0) + 256;

  Fields toFields() => {
    'order': order,
    ...peer.peerFields,
    'payload': text,
    'data': data,
    'code': error?.code.number,
    'text': error?.message,
  };
}

/// The user's messages until their conversation has them. Each is saved before it is shown, and
/// stored under its key, so it is stored once however often the app is killed.
final class Outbox {
  Outbox(this._session, Future<Map<String, Frame>> saved, this._onChanged) {
    _restored = saved.then(_restore);
  }

  static const _prefix = 'outbox-';
  static const _maxBytes = 8 << 20;

  final Session _session;
  final void Function(Recipient) _onChanged;
  late final Future<void> _restored;
  final _entries = <_Entry>[];
  final _sending = <Recipient>{};
  int _lastOrder = 0;
  int _bytes = 0;

  bool get isSending => _sending.isNotEmpty;

  List<OutgoingMessage> of(Recipient peer) => List.unmodifiable([
    for (final entry in _entries.where((entry) => entry.peer == peer))
      OutgoingMessage(entry.key, entry.text, data: entry.data, error: entry.error),
  ]);

  void _restore(Map<String, Frame> saved) {
    final restored = [
      for (final MapEntry(key: name, value: fields) in saved.entries)
        if (name.startsWith(_prefix))
          _Entry(
              name.substring(_prefix.length),
              fields.integer('order'),
              peerOf(fields, ''),
              fields.payload.text,
              fields.optional('data'),
            )
            ..mayBeStored = true
            ..error = fields.integer('code') == 0 ? null : errorOf(fields),
    ];
    for (final entry in restored..sort((a, b) => a.order - b.order)) {
      _lastOrder = max(_lastOrder, entry.order);
      _bytes += entry.size;
      _entries.add(entry);
      _send(entry.peer);
    }
  }

  Future<void> add(Recipient peer, String text, String? data) async {
    await _restored;
    if (_session.ended case final reason?) throw reason;
    final entry = _Entry('${randomNumber()}', ++_lastOrder, peer, text, data);
    if (_bytes + entry.size > _maxBytes) {
      throw const ImrouteException(Code.overloaded, 'the outbox is full');
    }
    _bytes += entry.size;
    try {
      await _session.saved.write(entry.name, entry.toFields);
    } on ImrouteException {
      _bytes -= entry.size;
      rethrow;
    }
    _entries.add(entry);
    _send(peer);
  }

  void retry(String key) {
    if (_failed(key) case final entry?) {
      _setError(entry, null);
      _send(entry.peer);
    }
  }

  void discard(String key) {
    if (_failed(key) case final entry?) {
      _remove(entry);
      _onChanged(entry.peer);
    }
  }

  _Entry? _failed(String key) => _entries.where((e) => e.key == key && e.error != null).firstOrNull;

  /// Removes the entries that [messages] has. If they are current, also all that are stored.
  void settle(Recipient peer, List<Message> messages, {required bool areCurrent}) {
    for (final entry in _entries.where((entry) => entry.peer == peer).toList()) {
      final isShown = messages.reversed.any((m) => m.seq == entry.seq || _isOf(entry, m));
      if (isShown || areCurrent && entry.seq != null) _remove(entry);
    }
  }

  bool _isOf(_Entry entry, Message message) =>
      message.frame.text('instance') ==
      (entry.instance ??= visibleInstance(entry.number, _session.tenant, _session.id));

  void _remove(_Entry entry) {
    if (!_entries.remove(entry)) return;
    _bytes -= entry.size;
    _session.inBackground(_session.saved.delete(entry.name));
  }

  void _setError(_Entry entry, ImrouteException? error) {
    entry.error = error;
    _session.inBackground(_session.saved.write(entry.name, entry.toFields));
  }

  void _send(Recipient peer) {
    if (_sending.add(peer)) unawaited(_sendAll(peer));
    _onChanged(peer);
  }

  _Entry? _nextOf(Recipient peer) =>
      _entries.where((e) => e.peer == peer && e.seq == null && e.error == null).firstOrNull;

  /// The store keeps no order among keys, so a conversation has one message on its way.
  Future<void> _sendAll(Recipient peer) async {
    var failures = 0;
    while (_nextOf(peer) != null && await _session.whenReady()) {
      final entry = _nextOf(peer);
      if (entry == null) break;
      try {
        final payload = Payload.text(entry.text);
        final fields = {'instance': entry.number, 'payload': payload, 'data': entry.data};
        entry.seq = await _session.store(peer, fields);
        failures = 0;
      } on ImrouteException catch (error) {
        if (_session.ended != null) break;
        entry.mayBeStored |= error.isOutcomeUnknown;
        error.isPermanent ? _onRefused(entry, error) : await _session.pauseAfter(error, ++failures);
      }
      _onChanged(peer);
    }
    _sending.remove(peer);
  }

  void _onRefused(_Entry entry, ImrouteException error) {
    if (error.code == Code.gone) {
      _remove(entry); // it was stored, and has been deleted
    } else if (_entries.contains(entry)) {
      _setError(entry, entry.mayBeStored ? refusedRepeat(error) : error);
    }
  }
}
