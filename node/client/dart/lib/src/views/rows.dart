import 'dart:math';

import '../api/conversation.dart';
import '../api/errors.dart';
import '../api/message.dart';
import '../api/recipient.dart';
import '../api/snapshots.dart';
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

  /// These have a row even if they are beyond the pages that were loaded.
  final Iterable<Recipient> Function() _openThreads;
  final _rows = <Recipient, Conversation>{};
  final _outdated = <Recipient>{};
  BigInt? _next; // where the next page begins
  int _wanted = _pageSize;
  bool _wantsPage = false;
  int _total = 0; // only while pages are missing
  bool _isTotalOutdated = false;

  Conversation? operator [](Recipient peer) => _rows[peer];

  InboxSnapshot snapshot() {
    final next = _next;
    final listed = [..._rows.values.where((row) => next == null || row.at >= next)];
    final unmuted = listed.where((row) => !row.isMuted);
    return InboxSnapshot(
      conversations: List.unmodifiable(listed..sort((a, b) => b.at.compareTo(a.at))),
      unread: next == null ? unmuted.fold(0, (sum, row) => sum + row.unread) : _total,
      isLoading: isLoading,
      hasMore: next != null,
      error: session.ended ?? error,
    );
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
  bool get hasWork => _outdated.isNotEmpty || _wantsPage || _isTotalOutdated && _next != null;

  @override
  void dropWork() {
    _outdated.clear();
    _wantsPage = _isTotalOutdated = false;
  }

  @override
  void clear() {
    super.clear();
    _rows.clear();
    _next = null;
  }

  @override
  Future<void Function()> read({required bool everything}) async {
    if (everything || _outdated.length > _maxRefreshed) return _readPages();
    if (_outdated.firstOrNull case final peer?) {
      _outdated.remove(peer);
      final row = await _readRow(peer);
      return () => row == null ? _rows.remove(peer) : _rows[peer] = row;
    }
    if (_wantsPage) {
      final page = await session.list(before: _next, limit: _pageSize);
      return () {
        _wantsPage = false;
        _take(page.conversations, page.next);
      };
    }
    _isTotalOutdated = false;
    final total = await session.countUnread();
    return () => _total = total;
  }

  Future<void Function()> _readPages() async {
    dropWork();
    final rows = <Conversation>[];
    BigInt? next;
    do {
      final page = await session.list(before: next, limit: min(_wanted - rows.length, _maxPage));
      rows.addAll(page.conversations);
      next = page.next;
    } while (next != null && rows.length < _wanted);
    final total = next == null ? 0 : await session.countUnread();
    for (final peer in next == null ? <Recipient>[] : _openThreads().toList()) {
      if (rows.any((row) => row.peer == peer)) continue;
      if (await _readRow(peer) case final row?) rows.add(row);
    }
    return () {
      _rows.clear();
      _take(rows, next);
      _total = total;
    };
  }

  Future<Conversation?> _readRow(Recipient peer) async {
    try {
      return (await session.list(only: peer)).conversations.firstOrNull;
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

  @override
  void apply(Frame change) {
    final peer = peerOf(change, session.user);
    final row = _rows[peer];
    final isRevision = revisionTypes.contains(change.type);
    if (!isRevision) _isTotalOutdated = true;
    if (change.type == 'leave' || change.integer('code') == Code.gone.number && _deletes(change)) {
      _rows.remove(peer);
    } else if (row == null) {
      if (const {'deliver', 'stored', 'head'}.contains(change.type)) _outdated.add(peer);
    } else if (_changed(row, change) case final changed?) {
      _rows[peer] = changed;
    } else {
      _outdated.add(peer);
    }
  }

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
      case 'mark' when userOf(change.text('client')) != session.user:
        return seq > row.seen ? row.change(seen: seq) : row;
      case 'mark' when seq <= row.read:
        return row;
      case 'mark' when seq == row.seq:
        return row.change(read: seq, unread: 0);
      case 'head' when change.flag('recount') && seq == row.seq && change.big('read') == row.read:
        return row.change(unread: change.integer('count'));
      case 'prefer' || 'room':
        return row.applyState(change);
      case 'recall' when !_deletes(change):
        // A node below revision 5 sends no new count.
        if (session.welcome.integer('revision') < 5 && seq > row.read) _outdated.add(row.peer);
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
