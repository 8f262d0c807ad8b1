import 'dart:convert';
import 'dart:math';
import 'dart:typed_data';

/// A random number of 64 bits, other than 0.
BigInt randomNumber() {
  final random = Random.secure();
  return _number([for (var i = 0; i < 8; i++) random.nextInt(256)]) | BigInt.one;
}

/// The number that stands for the key of a message.
BigInt keyNumber(String key) => _number(sha256(utf8.encode(key))) | BigInt.one;

/// The `re_instance` of an answer from [service] to the login with [instance].
String serviceInstance(BigInt instance, String service) =>
    _hash(instance, [6, ...utf8.encode(service)]);

/// The `instance` that recipients see in place of a key, or of the instance of a login.
String visibleInstance(BigInt instance, String tenant, String client) =>
    _hash(instance, [...utf8.encode(tenant), 255, ...utf8.encode(client)]);

String _hash(BigInt number, List<int> rest) {
  final bytes = [for (var shift = 56; shift >= 0; shift -= 8) (number >> shift).toUnsigned(8)];
  final hash = _number(sha256([for (final byte in bytes) byte.toInt(), ...rest]));
  return hash == BigInt.zero ? '1' : '$hash';
}

BigInt _number(List<int> bytes) =>
    bytes.take(8).fold(BigInt.zero, (number, byte) => number << 8 | BigInt.from(byte));

/// SHA-256 as FIPS 180-4 defines it. The typed lists cut each sum to 32 bits, which gives the same
/// results with the 64-bit integers of the VM and with the doubles of a browser.
Uint8List sha256(List<int> message) {
  final padded = Uint8List((message.length + 72) ~/ 64 * 64)..setAll(0, message);
  padded[message.length] = 0x80;
  final words = ByteData.sublistView(padded)..setUint32(padded.length - 4, message.length * 8);
  final state = Uint32List.fromList(_initial);
  final w = Uint32List(64);
  for (var block = 0; block < padded.length; block += 64) {
    for (var i = 0; i < 16; i++) {
      w[i] = words.getUint32(block + 4 * i);
    }
    for (var i = 16; i < 64; i++) {
      final (x, y) = (w[i - 15], w[i - 2]);
      final s0 = _rotate(x, 7) ^ _rotate(x, 18) ^ x >> 3;
      final s1 = _rotate(y, 17) ^ _rotate(y, 19) ^ y >> 10;
      w[i] = w[i - 16] + s0 + w[i - 7] + s1;
    }
    final v = Uint32List.fromList(state);
    for (var i = 0; i < 64; i++) {
      final [a, b, c, d, e, f, g, h] = v;
      final s0 = _rotate(a, 2) ^ _rotate(a, 13) ^ _rotate(a, 22);
      final s1 = _rotate(e, 6) ^ _rotate(e, 11) ^ _rotate(e, 25);
      final t = h + s1 + (e & f ^ ~e & g) + _rounds[i] + w[i];
      v.setAll(0, [t + s0 + (a & b ^ a & c ^ b & c), a, b, c, d + t, e, f, g]);
    }
    for (var i = 0; i < 8; i++) {
      state[i] += v[i];
    }
  }
  final digest = ByteData(32);
  for (var i = 0; i < 8; i++) {
    digest.setUint32(4 * i, state[i]);
  }
  return Uint8List.sublistView(digest);
}

int _rotate(int word, int bits) => (word >> bits | word << (32 - bits)) & 0xffffffff;

const _initial = [
  0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19, //
];

const _rounds = [
  0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5, //
  0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
  0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
  0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
  0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
  0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
  0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
  0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
];
