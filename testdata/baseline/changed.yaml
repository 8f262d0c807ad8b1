# Intended breaks since the last release, each with words of its line in docs/changelog.md. See README.md.
commands.txt:
  imctl node start --client-tcp VALUE: "`--client-tcp` is removed"
config.txt:
  client-tcp: "`--client-tcp` is removed"
routes.txt:
  Detail.refuses_audiences boolean: "`refuses_audiences` in a node's details"
fields.txt:
  node/admin Detail json refuses_audiences: "`refuses_audiences` in a node's details"
  node/internal/cluster Secrets json admin_token: "A node serves only at"
  node/internal/cluster Secrets json client_keys: "A node serves only at"
go.txt:
  "./node/webhook: Asker: removed": "has only what a receiver needs"
  "./node/webhook: Denied: removed": "has only what a receiver needs"
  "./node/webhook: ErrGivenUp: removed": "has only what a receiver needs"
  "./node/webhook: Friends: removed": "has only what a receiver needs"
  "./node/webhook: Lately: removed": "has only what a receiver needs"
  "./node/webhook: Message: removed": "has only what a receiver needs"
  "./node/webhook: New: removed": "has only what a receiver needs"
  "./node/webhook: NewAsker: removed": "has only what a receiver needs"
  "./node/webhook: NewFriends: removed": "has only what a receiver needs"
  "./node/webhook: Options: removed": "has only what a receiver needs"
  "./node/webhook: Sender: removed": "has only what a receiver needs"
  "./node/webhook: Session: removed": "has only what a receiver needs"
  "./node/webhook: Shown: removed": "has only what a receiver needs"
  "./node/webhook: Stats: removed": "has only what a receiver needs"
  "./node: Node.IDs: removed": "The field `IDs`"
  "./node/guest: Guest.IDs: removed": "The field `IDs`"
  "./node/hold: Instance.List: added": "`hold.Instance` has"
  "./node/hold: Instance.Watch: added": "`hold.Instance` has"
  "./node: (*Node).StepDown: changed from func(context.Context) to func(context.Context) error": "`Node.StepDown` returns an error"
  "./node/admin: Detail.RefusesAudiences: removed": "`admin.Detail.RefusesAudiences`"
  "./node/auth: (*Verifier).SawAudience: removed": "`auth.Verifier.SawAudience`"
  "./node/auth: Options.RefuseAudience: removed": "`auth.Options.RefuseAudience`"
