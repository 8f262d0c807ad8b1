# Intended breaks since the last release, each with words of its line in docs/changelog.md. See README.md.
fields.txt:
  node/webhook Event json unverified: "`unverified` is gone"
routes.txt:
  WebhookEvent.unverified boolean: "`unverified` is gone"
go.txt:
  "./node/webhook: Event.Unverified: removed": "`unverified` is gone"
  "./node/hold: (*Held).Commit: changed from func(imroute/node/client.Message, []byte, []byte) error to func(imroute/node/client.Message, []byte, []byte, ...imroute/node/client.Outgoing) error": "needs the new last parameter"
  "./node/hold: (*Held).Save: changed from func(context.Context, []byte) error to func(context.Context, []byte, ...imroute/node/client.Outgoing) error": "needs the new last parameter"
