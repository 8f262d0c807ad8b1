import 'dart:convert';
import 'dart:typed_data';

/// The fields of a frame that the client sends. [encodeFrame] lists the types of their values.
typedef Fields = Map<String, Object?>;

/// A frame from a node. A field that is absent, or has another type, reads as empty.
extension type Frame(Map<String, Object?> _fields) {
  /// Throws a [FormatException] unless [text] is a frame.
  factory Frame.parse(String text) => Frame._fromJson(jsonDecode(text));

  factory Frame._fromJson(Object? fields) {
    if (fields is! Map<String, Object?>) throw const FormatException('a frame is a JSON object');
    if (fields['payload_b64'] case final String encoded) fields['payload'] = base64Decode(encoded);
    return Frame(fields);
  }

  String get type => text('type');

  String text(String name) => switch (_fields[name]) {
    final String value => value,
    _ => '',
  };

  String? optional(String name) => text(name).isEmpty ? null : text(name);

  int integer(String name) => switch (_fields[name]) {
    final int value when value > 0 && value <= 0xffffffff => value,
    _ => 0,
  };

  bool flag(String name) => _fields[name] == true;

  BigInt big(String name) => switch (_fields[name]) {
    final String digits => BigInt.tryParse(digits, radix: 10) ?? BigInt.zero,
    _ => BigInt.zero,
  };

  DateTime? time(String name) {
    const latest = 8640000000000000; // of a DateTime
    final millis = int.tryParse(text(name)) ?? 0;
    return millis > 0 && millis <= latest ? DateTime.fromMillisecondsSinceEpoch(millis) : null;
  }

  List<T> list<T>(String name) => switch (_fields[name]) {
    final List<Object?> values => values.whereType<T>().toList(),
    _ => const [],
  };

  /// Throws a [FormatException] unless the field is a list of frames.
  List<Frame> frames(String name) => switch (_fields[name]) {
    final List<Object?> values => values.map(Frame._fromJson).toList(),
    _ => throw FormatException('$name is no list'),
  };

  Payload get payload => switch (_fields['payload']) {
    final Uint8List bytes => Payload.bytes(bytes),
    _ => Payload.text(text('payload')),
  };
}

/// Text or bytes. Each form is computed when it is first needed.
final class Payload {
  Payload.text(String this._text) : _isText = true;

  Payload.bytes(Uint8List this._bytes) : _isText = false;

  final bool _isText;
  String? _text;
  Uint8List? _bytes;

  String get text => _text ??= utf8.decode(bytes, allowMalformed: true);

  Uint8List get bytes => _bytes ??= utf8.encode(text);

  /// An estimate of the memory that it takes, without a conversion.
  int get size => _isText ? text.length : bytes.length;
}

/// Returns the JSON of a frame, without its empty fields. A [BigInt] becomes a string of digits.
String encodeFrame(Fields fields) => jsonEncode(_toJson(fields));

Map<String, Object?> _toJson(Fields fields) {
  final json = <String, Object?>{};
  for (final MapEntry(:key, :value) in fields.entries) {
    switch (value) {
      case null || false || '' || 0:
        break;
      case BigInt():
        json[key] = '$value';
      case Payload(_isText: true):
        json[key] = value.text;
      case Payload():
        json['${key}_b64'] = base64Encode(value.bytes);
      case List<Fields>():
        json[key] = value.map(_toJson).toList();
      default:
        json[key] = value;
    }
  }
  return json;
}
