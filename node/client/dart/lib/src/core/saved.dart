import '../api/errors.dart';
import '../api/storage.dart';
import 'frame.dart';
import 'hash.dart';

/// The entries of one client id in a [Storage]. Each is a JSON object with its format in `version`.
/// Writes happen one at a time, in the order of the calls.
final class Saved {
  Saved(this._storage, String client) : _prefix = '${keyNumber(client)}-';

  static const _version = 1;

  final Storage? _storage;
  final String _prefix;
  Future<void> _writes = Future.value();

  /// Returns the entries by their names. One that cannot be read is reported, and left alone.
  Future<Map<String, Frame>> load(void Function(ImrouteException) report) async {
    final entries = <String, Frame>{};
    await _inTurn((storage) async {
      for (final MapEntry(:key, :value) in (await storage.readAll()).entries) {
        if (!key.startsWith(_prefix)) continue;
        try {
          final entry = Frame.parse(value);
          if (entry.integer('version') != _version) throw const FormatException('unknown version');
          entries[key.substring(_prefix.length)] = entry;
        } on FormatException catch (error) {
          report(ImrouteException(Code.internal, 'the storage entry $key: ${error.message}'));
        }
      }
    });
    return entries;
  }

  /// [fields] is called when the write has its turn.
  Future<void> write(String name, Fields Function() fields) => _inTurn(
    (storage) => storage.write(_prefix + name, encodeFrame({'version': _version, ...fields()})),
  );

  Future<void> delete(String name) => _inTurn((storage) => storage.delete(_prefix + name));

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
