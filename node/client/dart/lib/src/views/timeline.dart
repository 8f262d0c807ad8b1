import 'dart:math';

import '../api/message.dart';
import '../api/recipient.dart';
import '../core/frame.dart';
import '../core/queries.dart';
import 'view.dart';

/// The latest messages of one conversation, in the order of `seq` and without gaps.
final class Timeline extends View {
  Timeline(super.session, super.onChanged, this._peer);

  static const _pageSize = 30;
  static const _maxPage = 100;
  static const _maxGap = 1000; // after a longer one, the thread begins with later messages

  final Recipient _peer;
  List<Message> messages = [];
  BigInt? _missing; // the highest seq that exists and that the messages lack
  bool _wantsEarlier = false;
  bool _isAtBeginning = false;

  bool get hasMore => !_isAtBeginning && messages.isNotEmpty && messages.first.seq > BigInt.one;

  BigInt get _lastSeq => messages.lastOrNull?.seq ?? BigInt.zero;

  void loadMore() {
    if (!hasMore) return;
    _wantsEarlier = true;
    update();
  }

  @override
  bool get hasWork => _missing != null || _wantsEarlier;

  @override
  void dropWork() {
    _missing = null;
    _wantsEarlier = false;
  }

  @override
  void clear() {
    super.clear();
    messages = [];
  }

  @override
  Future<void Function()> read({required bool everything}) async {
    if (everything || messages.isEmpty) return _readAgain();
    if (_missing case final missing?) {
      _missing = null;
      final page = await session.fetch(_peer, after: _lastSeq, limit: _maxPage);
      return () {
        final last = _lastSeq;
        messages.addAll(page.where((message) => message.seq > last));
        if (page.isNotEmpty) _expect(missing);
      };
    }
    final page = await session.fetch(_peer, before: messages.first.seq, limit: _pageSize);
    return () {
      _wantsEarlier = false;
      _isAtBeginning = page.isEmpty;
      messages.insertAll(0, page);
    };
  }

  /// Reads backwards from the end to the first message that is shown, so that the user keeps them.
  Future<void Function()> _readAgain() async {
    dropWork();
    final first = messages.firstOrNull?.seq;
    final most = messages.length + _maxGap;
    final limit = min(messages.length + _pageSize, _maxPage);
    final read = <Message>[];
    List<Message> page;
    do {
      page = await session.fetch(_peer, before: read.firstOrNull?.seq, limit: limit);
      read.insertAll(0, page);
    } while (page.isNotEmpty && first != null && read.first.seq > first && read.length < most);
    return () {
      // Without this limit, each login would add a page of earlier messages.
      final earlier = first == null ? 0 : read.where((message) => message.seq < first).length;
      messages = read.sublist(min(earlier, max(read.length - _pageSize, 0)));
      _isAtBeginning = page.isEmpty;
    };
  }

  void _expect(BigInt seq) {
    if (seq > _lastSeq && seq > (_missing ?? BigInt.zero)) _missing = seq;
  }

  @override
  void apply(Frame change) {
    final seq = change.big('seq');
    switch (change.type) {
      case 'deliver' when isLoaded && seq == _lastSeq + BigInt.one:
        messages.add(messageOf(change, session.user));
      case 'head' when seq == BigInt.zero: // this client has joined the group
        isStale = true;
      case 'deliver' || 'stored' || 'head' when !change.flag('recount'):
        _expect(seq);
      case 'room' when change.flag('all_history'):
        _isAtBeginning = false;
      case 'recall' when change.optional('first') != null:
        messages.removeWhere((message) => message.seq <= seq);
      case final type when type == 'recall' || revisionTypes.contains(type):
        final index = messages.lastIndexWhere((message) => message.seq == seq);
        if (index >= 0) messages[index] = messages[index].apply(change);
    }
  }
}
