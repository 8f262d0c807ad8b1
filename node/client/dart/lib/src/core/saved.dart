import 'dart:convert';

import '../api/errors.dart';
import '../api/storage.dart';
import 'frame.dart';
import 'hash.dart';
import 'owner.dart';

/// The entries of one client in a [Storage]. Each is a JSON object with its format in `version`.
/// Writes happen one at a time, in the order of the calls.
///
/// Keys begin with a hash of the tenant and the id that the app has asked for, which are known
/// offline. The token may decide others, so each entry also names its [Owner]. Version 1 has no
/// owner, and a hash of the id alone. Such an entry moves to its new key when it is next written.
final class Saved {
  Saved(this._storage, String? tenant, String id)
    : _prefix = '${keyNumber(jsonEncode([tenant ?? '', id]))}-',
      _prefixOfVersion1 = '${keyNumber(id)}-';

  /// Begins the names of the saved views, which unlike all other entries may be dropped.
  static const viewPrefix = 'view-';

  /// The entry that has the position, and names the owner of the last login.
  static const position = 'position';
  static const _version = 2;

  final Storage? _storage;
  final String _prefix;
  final String _prefixOfVersion1;
  final _namesOfVersion1 = <String>{};
  final _views = <String, String>{}; // as the storage has them
  Future<void> _writes = Future.value();
  bool _isErased = false;

  /// Of the last login, also of one in an earlier run.
  Owner? owner;

  /// Whether this client may use an entry of [other].
  bool owns(Owner? other) => other == null || (owner?.matches(other) ?? false);

  /// Returns the entries by their names. One that cannot be read is dropped if it is a view.
  /// Otherwise it is reported, and left alone.
  Future<Map<String, Frame>> load(void Function(ImrouteException) report) async {
    final entries = <String, Frame>{};
    await _inTurn((storage) async {
      final all = await storage.readAll();
      for (final (prefix, version) in [(_prefixOfVersion1, 1), (_prefix, _version)]) {
        for (final MapEntry(:key, :value) in all.entries.where((e) => e.key.startsWith(prefix))) {
          final name = key.substring(prefix.length);
          if (name.startsWith(viewPrefix)) _views[name] = value;
          try {
            entries[name] = _parse(value, version);
            if (version == 1) _namesOfVersion1.add(name);
          } on FormatException catch (error) {
            if (name.startsWith(viewPrefix)) {
              writeView(name, null).ignore();
            } else {
              report(ImrouteException(Code.internal, 'the storage entry $key: ${error.message}'));
            }
          }
        }
      }
      if (entries[position] case final entry?) owner = Owner.of(entry);
    });
    return entries;
  }

  static Frame _parse(String value, int version) {
    final entry = Frame.parse(value);
    if (entry.integer('version') != version) throw const FormatException('unknown version');
    return entry;
  }

  static String _encode(Owner? owner, Fields fields) =>
      encodeFrame({'version': _version, ...?owner?.fields, ...fields});

  /// Saves an entry for the present [owner]. [fields] is called when the write has its turn.
  Future<void> write(String name, Fields Function() fields) {
    final owner = this.owner;
    return _inTurn((storage) async {
      if (_isErased) return;
      final value = _encode(owner, fields());
      try {
        await storage.write(_prefix + name, value);
      } on Object {
        if (_views.isEmpty) rethrow;
        // The views may have taken the last of the storage's capacity.
        for (final view in _views.keys.toList()) {
          await _delete(storage, view);
        }
        await storage.write(_prefix + name, value);
      }
      await _deleteVersion1(storage, name);
    });
  }

  /// Saves a view if it has changed, or deletes it if [fields] is null.
  Future<void> writeView(String name, Fields? fields) {
    final value = fields == null ? null : _encode(owner, fields);
    return _inTurn((storage) async {
      if (_isErased || value == _views[name]) return;
      if (value == null) return _delete(storage, name);
      try {
        await storage.write(_prefix + name, value);
        _views[name] = value;
      } on Object {
        await _delete(storage, name); // the former value may have recalled texts
        rethrow;
      }
    });
  }

  Future<void> delete(String name) => _inTurn((storage) => _delete(storage, name));

  Future<void> _delete(Storage storage, String name) async {
    await _deleteVersion1(storage, name);
    await storage.delete(_prefix + name);
    _views.remove(name);
  }

  Future<void> _deleteVersion1(Storage storage, String name) async {
    if (_namesOfVersion1.contains(name)) await storage.delete(_prefixOfVersion1 + name);
    _namesOfVersion1.remove(name);
  }

  /// Deletes all entries but those of other owners, and ends all saving. If the owner is not
  /// known, any entry may be this account's.
  Future<void> erase() {
    _isErased = true;
    return _inTurn((storage) async {
      for (final MapEntry(:key, :value) in (await storage.readAll()).entries.toList()) {
        final hasPrefix = key.startsWith(_prefix) || key.startsWith(_prefixOfVersion1);
        if (hasPrefix && key != _prefix + position && !_hasOtherOwner(value)) {
          await storage.delete(key);
        }
      }
      await storage.delete(_prefix + position); // last, so that a repeat knows the owner
    });
  }

  bool _hasOtherOwner(String value) {
    try {
      return owner != null && !owns(Owner.of(Frame.parse(value)));
    } on FormatException {
      return false;
    }
  }

  /// Completes after the writes so far.
  Future<void> get idle => _writes;

  Future<void> _inTurn(Future<void> Function(Storage) action) {
    final storage = _storage;
    if (storage == null) return _writes;
    final done = _writes
        .then((_) => action(storage))
        .onError<Object>((error, _) => throw ImrouteException(Code.internal, 'storage: $error'));
    _writes = done.onError<ImrouteException>((_, _) {}); // the caller gets the error
    return done;
  }
}
