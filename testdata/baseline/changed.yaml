# Intended breaks since the last release, each with words of its line in docs/changelog.md. See README.md.
fields.txt:
  node/webhook Event json unverified: "`unverified` is gone"
routes.txt:
  WebhookEvent.unverified boolean: "`unverified` is gone"
go.txt:
  "./node/webhook: Event.Unverified: removed": "`unverified` is gone"
