import '../api/recipient.dart';
import 'frame.dart';

/// The account that a login has turned out to be. The token decides it, not the app.
final class Owner {
  const Owner(this.tenant, this.id);

  /// The owner of a saved entry, or null if it was saved before any login or in version 1.
  static Owner? of(Frame entry) => switch (entry.optional('owner')) {
    final id? => Owner(entry.flag('tenant_unknown') ? null : entry.text('tenant'), id),
    null => null,
  };

  /// Null in an entry that was saved after a login at a node of 0.5.0, which named none.
  final String? tenant;
  final String id;

  Fields get fields => {'owner': id, 'tenant': tenant, 'tenant_unknown': tenant == null};

  bool matches(Owner other) =>
      userOf(id) == userOf(other.id) &&
      (tenant == null || other.tenant == null || tenant == other.tenant);
}
