import 'dart:convert';
import 'dart:typed_data';

import '../core/frame.dart';
import 'errors.dart';
import 'recipient.dart';

/// The users who have reacted to a message with one key.
final class Reaction {
  /// A reaction with [key].
  const Reaction(this.key, this.count, {required this.isOwn});

  /// The reaction, such as an emoji.
  final String key;

  /// How many users have set it.
  final int count;

  /// Whether this client's user is one of them.
  final bool isOwn;
}

/// A live or a stored message. It never changes: an edit makes a new one.
final class Message {
  Message._(this._frame, this._user)
    : seq = _frame.big('seq'),
      _payload = _frame.payload,
      _revised = _frame.big('revised'),
      _end = _frame,
      editedAt = _frame.time('edited'),
      data = _frame.optional('data'),
      isOpen = _frame.flag('open'),
      isRecalled = _frame.integer('code') == Code.gone.number,
      reactions = List.unmodifiable([
        for (final r in _frame.list<Frame>('reactions'))
          Reaction(r.text('key'), r.integer('count'), isOwn: r.flag('own')),
      ]);

  Message._changed(
    Message old,
    Frame change, {
    Payload? payload,
    List<Reaction>? reactions,
    bool? isOpen,
    String? data,
    this.isRecalled = false,
  }) : _frame = old._frame,
       _user = old._user,
       seq = old.seq,
       _payload = payload ?? old._payload,
       _revised = change.big('at'),
       _end = isOpen == null ? old._end : change,
       editedAt = switch (change.type) {
         'edit' => change.time('time'),
         'recall' => null,
         _ => old.editedAt,
       },
       data = data == '' ? null : data ?? old.data,
       isOpen = isOpen ?? old.isOpen,
       reactions = reactions == null ? old.reactions : List.unmodifiable(reactions);

  final Frame _frame;
  final String _user;
  final Payload _payload;
  final BigInt _revised;
  final Frame _end; // the last frame that has opened or ended the message

  /// The number in its conversation, or 0 for a live message.
  final BigInt seq;

  /// When it was last edited.
  final DateTime? editedAt;

  /// The JSON text that goes with a stored message.
  final String? data;

  /// Whether its author is still writing it.
  final bool isOpen;

  /// Whether it was recalled. It then has no payload.
  final bool isRecalled;

  /// The reactions to it.
  final List<Reaction> reactions;

  /// The client id of the sender.
  String get from => _frame.text('from');

  /// The user of the sender.
  String get sender => userOf(from);

  /// Whether a device of this client's user has sent it.
  bool get isOwn => sender == _user;

  /// The group that it went to, or else the other user.
  Recipient get peer => peerOf(_frame, _user);

  /// The payload as text. Bytes that are not UTF-8 become U+FFFD.
  String get text {
    final text = _payload.text;
    // A piece of a stream may end inside a character.
    return isOpen && text.endsWith('\uFFFD') ? text.substring(0, text.length - 1) : text;
  }

  /// The payload. The list cannot be changed.
  Uint8List get bytes => _payload.bytes.asUnmodifiableView();

  /// The position of a stored message among all changes, or 0 for a live message.
  BigInt get at => _frame.big('at');

  /// The number that changes with each revision. An edit can name it as its condition.
  BigInt get version => _revised > BigInt.zero ? _revised : at;

  /// When the cluster got a stored message.
  DateTime? get time => _frame.time('time');

  /// Whether it was missed, and has come by catching up.
  bool get isReplayed => _frame.flag('replayed');

  /// Whether it was streamed, and its author failed before the end.
  bool get isIncomplete => _end.flag('incomplete');

  /// Whether it was streamed, and a reader stopped it.
  bool get isStopped => _end.flag('stopped');

  @override
  String toString() => '$from: $text';
}

/// The message of a `deliver` or an `entry` that [user] has received.
Message messageOf(Frame frame, String user) => Message._(frame, user);

/// The types of the frames that revise a message.
const revisionTypes = {'edit', 'react', 'unreact', 'append', 'data', 'restart'};

/// What only the SDK needs of a message.
extension MessageInternals on Message {
  /// The `deliver` or `entry` that brought it.
  Frame get frame => _frame;

  /// The bytes of its payload and data.
  int get size => _payload.bytes.length + utf8.encode(data ?? '').length;

  /// The `entry` that a node would send for it now.
  Fields toFields() => {
    'type': 'entry',
    for (final name in const ['kind', 'to', 'from', 'instance', 'seq', 'at', 'time'])
      name: _frame.text(name),
    if (isRecalled) 'code': Code.gone.number,
    if (_revised > BigInt.zero) 'revised': _revised,
    'edited': editedAt?.millisecondsSinceEpoch.toString(),
    'open': isOpen,
    'incomplete': isIncomplete,
    'stopped': isStopped,
    'data': data,
    if (reactions.isNotEmpty)
      'reactions': [
        for (final r in reactions) {'key': r.key, 'count': r.count, 'own': r.isOwn},
      ],
    'payload': _payload,
  };

  /// Returns the message after a recall or a revision. A duplicate changes nothing.
  Message apply(Frame change) {
    if (isRecalled) return this;
    if (change.type == 'recall') {
      return Message._changed(
        this,
        change,
        payload: Payload.text(''),
        reactions: const [],
        isOpen: false,
        data: '',
        isRecalled: true,
      );
    }
    if (change.big('at') <= _revised) return this;
    return switch (change.type) {
      'edit' => Message._changed(this, change, payload: change.payload),
      'data' => Message._changed(this, change, data: change.payload.text),
      'react' || 'unreact' => Message._changed(this, change, reactions: _react(change)),
      'append' when !change.flag('end') => _append(change),
      'append' || 'restart' => Message._changed(
        this,
        change,
        payload: change.payload,
        isOpen: change.type == 'restart',
        data: change.type == 'restart' ? change.text('data') : change.optional('data'),
      ),
      _ => this,
    };
  }

  Message _append(Frame piece) {
    final (held, added) = (_payload.bytes, piece.payload.bytes);
    final overlap = held.length - piece.integer('offset');
    if (overlap < 0 || overlap >= added.length) return this;
    final joined =
        BytesBuilder(copy: false)
          ..add(held)
          ..add(Uint8List.sublistView(added, overlap));
    return Message._changed(this, piece, payload: Payload.bytes(joined.takeBytes()));
  }

  List<Reaction> _react(Frame change) {
    final (key, count) = (change.text('key'), change.integer('count'));
    final byKey = {for (final reaction in reactions) reaction.key: reaction};
    final byUser = userOf(change.text('from')) == _user;
    final isOwn = byUser ? change.type == 'react' : byKey[key]?.isOwn ?? false;
    byKey[key] = Reaction(key, count, isOwn: isOwn);
    // The store sorts the keys by their UTF-8.
    String bytesOf(Reaction reaction) => String.fromCharCodes(utf8.encode(reaction.key));
    return [...byKey.values.where((reaction) => reaction.count > 0)]
      ..sort((a, b) => bytesOf(a).compareTo(bytesOf(b)));
  }
}
