import 'dart:async';
import 'dart:math';

import '../api/conversation.dart';
import '../api/errors.dart';
import '../api/message.dart';
import '../api/recipient.dart';
import '../api/snapshots.dart';
import '../core/calls.dart';
import '../core/frame.dart';
import '../core/queries.dart';
import 'view.dart';

/// The list of conversations, with their unread counts.
final class Rows extends View {
  Rows(super.session, super.onChanged, this._openThreads);

  static const _pageSize = 50;
  static const _maxPage = 100;
  static const _maxRefreshed = 8; // more conversations are cheaper as a page
  static const _maxUnread = 1000;
  static const _totalPauseMillis = 250; // the node visits all conversations for each total
  static const _maxSavedBytes = 256 << 10; // of the last messages

  /// These have a row even if they are beyond the pages that were loaded.
  final Iterable<Recipient> Function() _openThreads;
  final _rows = <Recipient, Conversation>{};
  final _outdated = <Recipient>{};
  final _absent = <Recipient>{}; // groups without the user, whose messages make no row
  BigInt? _next; // where the next page begins
  int _wanted = _pageSize;
  bool _wantsPage = false;
  int _total = 0; // only while pages are missing
  bool _isTotalOutdated = false;
  bool _isTotalPaused = false;

  Conversation? operator [](Recipient peer) => _rows[peer];

  /// Whether the user is known to have no such conversation.
  bool lacks(Recipient peer) => !isStale && isIdle && !_rows.containsKey(peer);

  /// What a row adds to the unread total.
  static int _counted(Conversation? row) => row == null || row.isMuted ? 0 : row.unread;

  InboxSnapshot snapshot() {
    final next = _next;
    final listed = [..._rows.values.where((row) => next == null || row.at >= next)];
    return InboxSnapshot(
      conversations: List.unmodifiable(listed..sort((a, b) => b.at.compareTo(a.at))),
      unread: next == null ? listed.fold(0, (sum, row) => sum + _counted(row)) : _total,
      isLoading: isLoading,
      isStale: isStale,
      hasMore: next != null,
      error: session.ended ?? error,
    );
  }

  /// The first page, as the frames and the result of a `list`.
  Fields? toFields() {
    final InboxSnapshot(:conversations, :unread) = snapshot();
    if (conversations.isEmpty) return null;
    final frames = <Fields>[];
    var bytes = 0;
    for (final row in conversations.take(_pageSize)) {
      frames.add(row.toFields());
      if (row.lastMessage case final last? when bytes + last.size <= _maxSavedBytes) {
        frames.add(last.toFields());
        bytes += last.size;
      }
    }
    final next = conversations.length > _pageSize ? conversations[_pageSize - 1].at : _next;
    return {'count': unread, 'before': next, 'frames': frames};
  }

  void restore(Frame entry) {
    final page = pageOf(entry.frames('frames'), entry, session.user);
    if (page.conversations.any((row) => row.peer.name.isEmpty)) {
      throw const FormatException('no list');
    }
    _take(page.conversations, page.next);
    _total = entry.integer('count');
  }

  void loadMore() {
    if (_next == null || _wantsPage) return;
    _wanted += _pageSize;
    _wantsPage = true;
    update();
  }

  /// Loads the row of a thread that was opened.
  void require(Recipient peer) {
    if (_rows.containsKey(peer) || isLoaded && _next == null) return;
    _outdated.add(peer);
    update();
  }

  @override
  bool get hasWork =>
      _outdated.isNotEmpty || _wantsPage || _isTotalOutdated && !_isTotalPaused && _next != null;

  @override
  void dropWork() {
    _outdated.clear();
    _wantsPage = _isTotalOutdated = false;
  }

  @override
  void clear() {
    stop();
    _rows.clear();
    _next = null;
  }

  @override
  Future<Answer> readEarly() async {
    final wasLoaded = isLoaded;
    final ConversationPage(:conversations, :next) = await _list(limit: _pageSize);
    return () {
      _total = snapshot().unread;
      _rows.removeWhere((_, row) => next == null || row.at >= next);
      _take(conversations, next != null && _wanted > _pageSize ? _next : next);
      isLoaded = wasLoaded || next == null; // otherwise the total is still unknown
    };
  }

  Future<ConversationPage> _list({Recipient? only, BigInt? before, int? limit}) =>
      session.list(only: only, before: before, limit: limit, onLoss: OnLoss.cancel);

  @override
  Future<Answer> read({required bool everything}) async {
    if (everything || _outdated.length > _maxRefreshed) return _readPages();
    if (_outdated.firstOrNull case final peer?) {
      _outdated.remove(peer);
      final row = await _readRow(peer);
      return () {
        _set(peer, row);
        if (row == null && peer.kind == RecipientKind.group) _absent.add(peer);
      };
    }
    if (_wantsPage) {
      final page = await _list(before: _next, limit: _pageSize);
      return () {
        _wantsPage = false;
        _take(page.conversations, page.next);
      };
    }
    _isTotalOutdated = false;
    unawaited(_pauseTotal());
    final total = await session.countUnread(onLoss: OnLoss.cancel);
    return () => _total = total;
  }

  Future<void> _pauseTotal() async {
    _isTotalPaused = true;
    await session.pause(_totalPauseMillis);
    _isTotalPaused = false;
    if (hasWork) update();
  }

  Future<Answer> _readPages() async {
    dropWork();
    _absent.clear();
    final rows = <Conversation>[];
    BigInt? next;
    do {
      final page = await _list(before: next, limit: min(_wanted - rows.length, _maxPage));
      rows.addAll(page.conversations);
      next = page.next;
    } while (next != null && rows.length < _wanted);
    for (final peer in next == null ? <Recipient>[] : _openThreads().toList()) {
      if (rows.any((row) => row.peer == peer)) continue;
      if (await _readRow(peer) case final row?) rows.add(row);
    }
    final total = next == null ? 0 : await session.countUnread(onLoss: OnLoss.cancel);
    return () {
      _rows.clear();
      _take(rows, next);
      _total = total;
    };
  }

  Future<Conversation?> _readRow(Recipient peer) async {
    try {
      return (await _list(only: peer)).conversations.firstOrNull;
    } on ImrouteException catch (error) {
      // A thread with a wrong name reports that itself, and must not fail the list.
      if (error.code == Code.badRequest || error.code == Code.forbidden) return null;
      rethrow;
    }
  }

  void _take(List<Conversation> rows, BigInt? next) {
    _rows.addAll({for (final row in rows) row.peer: row});
    _next = next;
  }

  void _set(Recipient peer, Conversation? row) {
    _isTotalOutdated |= _counted(row) != _counted(_rows[peer]);
    row == null ? _rows.remove(peer) : _rows[peer] = row;
  }

  @override
  void apply(Frame change) {
    final peer = peerOf(change, session.user);
    final row = _rows[peer];
    if (row == null) {
      if (change.type == 'head') _absent.remove(peer);
      if (_absent.contains(peer) || change.type == 'room') return;
      if (revisionTypes.contains(change.type) || _isMarkOfOther(change)) return;
      if (const {'deliver', 'stored', 'head'}.contains(change.type)) _outdated.add(peer);
      _isTotalOutdated = true;
    } else if (change.type == 'leave' ||
        change.integer('code') == Code.gone.number && _deletes(change)) {
      _set(peer, null);
      _outdated.add(peer); // the result of this client's leave may follow a later join
    } else if (_changed(row, change) case final changed?) {
      _set(peer, changed);
    } else {
      _outdated.add(peer);
    }
  }

  bool _isMarkOfOther(Frame change) =>
      change.type == 'mark' && userOf(change.text('client')) != session.user;

  static bool _deletes(Frame change) => change.type == 'recall' && change.optional('first') != null;

  /// Returns the row after a change, or null if only the node knows it.
  Conversation? _changed(Conversation row, Frame change) {
    final seq = change.big('seq');
    switch (change.type) {
      case 'deliver' || 'stored' when seq <= row.seq:
        return row;
      case 'deliver' when seq == row.seq + BigInt.one:
        final message = messageOf(change, session.user);
        final isUnread =
            !message.isOwn && !message.isRecalled && !change.flag('imported') && seq > row.read;
        return row.change(
          message: message,
          unread: min(row.unread + (isUnread ? 1 : 0), _maxUnread),
        );
      case 'mark' when _isMarkOfOther(change):
        return seq > row.seen ? row.change(seen: seq) : row;
      case 'mark' when seq <= row.read:
        return row;
      case 'mark' when seq == row.seq:
        return row.change(read: seq, unread: 0);
      case 'head' when renamesAuthor(change) && (row.lastMessage?.isRecalled ?? false):
        return null;
      case 'head' when change.flag('recount') && seq == row.seq && change.big('read') == row.read:
        return row.change(unread: change.integer('count'));
      case 'prefer' || 'room':
        // The user may now read a last message from before joining.
        final lacksLast = row.lastMessage == null && row.seq > BigInt.zero;
        if (change.type == 'room' && lacksLast) _outdated.add(row.peer);
        return row.applyState(change);
      case 'recall' when !_deletes(change):
        return _revised(row, change);
      case final type when revisionTypes.contains(type):
        return _revised(row, change);
      default:
        return null;
    }
  }

  static Conversation _revised(Conversation row, Frame change) => switch (row.lastMessage) {
    final last? when last.seq == change.big('seq') => row.change(message: last.apply(change)),
    _ => row,
  };
}
