import 'dart:async';

import '../core/calls.dart';
import '../core/frame.dart';
import '../core/session.dart';
import '../core/timing.dart';
import 'errors.dart';
import 'recipient.dart';

/// Writes a stored message piece by piece, while its readers watch it grow.
final class MessageWriter {
  MessageWriter._(this._session, this._peer, this.seq) {
    _done = _session.rest.during(_sendPieces())..ignore();
  }

  static const _heartbeatMillis = 5000;
  static const _pieceTimeout = Duration(minutes: 1);
  static const _maxLength = 1 << 20;

  final Session _session;
  final Recipient _peer;
  late final Future<void> _done;
  String _unsent = '';
  Completer<void> _wake = Completer();
  bool _isClosing = false;
  bool _hasFailed = false;
  ImrouteException? _error;

  /// The number of the message in its conversation.
  final BigInt seq;

  /// Completes when the message has ended. It fails if a piece was refused, as after a stop.
  Future<void> get done => _done;

  /// Adds [text] to the message. Throws the [ImrouteException] of an earlier piece, if it has one.
  void write(String text) {
    if (_error case final error?) throw error;
    if (_isClosing) throw StateError('the message is closed');
    if (_unsent.length + text.length > _maxLength) {
      throw const ImrouteException(Code.tooLarge, 'a stored message has at most 1 MiB');
    }
    _unsent += text;
    _wake.completeOnce();
  }

  /// Ends the message after all that was written. With [failed], readers see it as incomplete.
  Future<void> close({bool failed = false}) {
    if (!_isClosing) _hasFailed = failed;
    _isClosing = true;
    _wake.completeOnce();
    return done;
  }

  /// One piece is on its way at a time, and what is written meanwhile becomes the next.
  Future<void> _sendPieces() async {
    for (var (offset, isLast) = (0, false); !isLast;) {
      await _session.pause(_heartbeatMillis, _wake);
      _wake = Completer();
      isLast = _isClosing;
      final piece = Payload.text(_takeUnsent());
      final fields = {
        'type': 'append',
        ..._peer.peerFields,
        'seq': seq,
        'offset': offset,
        'end': isLast,
        'incomplete': isLast && _hasFailed,
        'payload': piece,
      };
      try {
        await _session.calls.add(Call(fields, timeout: _pieceTimeout));
      } on ImrouteException catch (error) {
        _error = error;
        rethrow;
      }
      offset += piece.bytes.length;
    }
  }

  /// The first half of a surrogate pair waits for the second.
  String _takeUnsent() {
    final text = _unsent;
    final isSplit = !_isClosing && text.isNotEmpty && text.codeUnits.last & 0xfc00 == 0xd800;
    final end = isSplit ? text.length - 1 : text.length;
    _unsent = text.substring(end);
    return text.substring(0, end);
  }
}

/// Makes the writer of the open message [seq].
MessageWriter createWriter(Session session, Recipient peer, BigInt seq) =>
    MessageWriter._(session, peer, seq);
