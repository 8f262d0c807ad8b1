import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'driver.dart';

Future<void> main() async {
  final driver = Driver(print);
  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    unawaited(driver.carryOut(line));
  }
  exit(0);
}
