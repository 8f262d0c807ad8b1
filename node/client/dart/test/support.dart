/// What the checks share.
library;

import 'package:imroute/imroute.dart';

const patience = Duration(minutes: 2);
late final String url, tlsUrl, authority, folder, samples;
final clients = <Imroute>[];

Imroute connect(
  String id, {
  String? at,
  CatchUp? catchUp,
  Storage? storage,
  bool saveViews = false,
  String? authorities,
}) {
  final client = Imroute(
    urls: [at ?? url],
    id: id,
    catchUp: catchUp,
    storage: storage,
    saveViews: saveViews,
    authorities: authorities,
    timeout: patience,
    restAfter: Duration.zero,
  );
  clients.add(client);
  return client;
}

void expect(Object? got, Object? want) {
  if ('$got' != '$want') throw StateError('got $got, want $want');
}

Future<ImrouteException> errorOf(Future<void> call) => call
    .then<ImrouteException>((_) => throw StateError('the call succeeded'))
    .onError<ImrouteException>((error, _) => error);

Stream<Message> messagesOf(Imroute client) =>
    client.events.expand((event) => [if (event is MessageReceived) event.message]);

Future<void> store(Imroute client, String to, String text) async =>
    expect(await client.store(Recipient.user(to), text) is Stored, true);
