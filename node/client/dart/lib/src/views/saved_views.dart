import 'dart:async';

import '../api/recipient.dart';
import '../core/frame.dart';
import '../core/hash.dart';
import '../core/owner.dart';
import '../core/saved.dart';
import '../core/session.dart';

/// Saves the list and each recent thread as one entry, at most once per second.
final class SavedViews {
  SavedViews(this._session, this._fieldsOf, {required this.isEnabled});

  static const _delayMillis = 1000;

  final Session _session;
  final bool isEnabled;

  /// Returns what to save of a thread, or of the list for null. A result of null deletes the entry.
  final Fields? Function(Recipient? peer) _fieldsOf;
  final _changed = <Recipient?>{};
  bool _isScheduled = false;

  static String _nameOf(Recipient? peer) =>
      '${Saved.viewPrefix}${peer == null ? 'list' : keyNumber('$peer')}';

  /// Gives each view to [take], which throws a [FormatException] if it is damaged. Views that are
  /// not taken are deleted, because no recall would reach them.
  void restore(Map<String, Frame> saved, void Function(Recipient? peer, Frame entry) take) {
    for (final MapEntry(key: name, value: entry) in saved.entries) {
      if (!name.startsWith(Saved.viewPrefix)) continue;
      final owner = Owner.of(entry);
      final peer = entry.optional('to') == null ? null : peerOf(entry, '');
      final isUsable = owner != null && _session.saved.owns(owner) && name == _nameOf(peer);
      try {
        isEnabled && isUsable ? take(peer, entry) : _write(name, null);
      } on FormatException {
        _write(name, null);
      }
    }
  }

  void onChanged(Recipient? peer) {
    if (!isEnabled || _session.ended != null) return;
    _changed.add(peer);
    if (!_isScheduled) unawaited(_flushLater());
  }

  Future<void> _flushLater() async {
    _isScheduled = true;
    await _session.saved.idle; // so that a slow storage gets no growing queue
    await _session.pause(_delayMillis);
    _isScheduled = false;
    flush();
  }

  void flush() {
    if (!_session.isRestored) return;
    for (final peer in _changed) {
      _write(_nameOf(peer), _fieldsOf(peer));
    }
    _changed.clear();
  }

  void _write(String name, Fields? fields) =>
      _session.inBackground(_session.saved.writeView(name, fields));
}
