# Intended breaks since the last release, each with words of its line in docs/changelog.md. See README.md.
commands.txt:
  imctl node start --hook-401 VALUE: "`--hook-401` is removed"
  imctl cluster upgrade --groups VALUE: "`--groups` of `imctl cluster upgrade`"
config.txt:
  hook-401: "`--hook-401` is removed"
fields.txt:
  node/internal/cluster/discover Summary cbor 1 Founded: "Announcements no longer have the fields"
  node/internal/cluster/discover Summary cbor 160 Age: "Announcements no longer have the fields"
  node/internal/cluster/discover Summary cbor 161 Serving: "Announcements no longer have the fields"
  node/internal/cluster/discover Summary cbor 5 Empty: "Announcements no longer have the fields"
go.txt:
  "./node/hold: Instance.CancelMessage: added": "`MessageStatus` and `CancelMessage`"
  "./node/hold: Instance.MessageStatus: added": "`MessageStatus` and `CancelMessage`"
  "./node/hold: Instance.Done: added": "needs these methods, `Done`"
  "./node/hold: Instance.Readiness: added": "needs these methods, `Done`"
  "./node/hold: Instance.Stop: added": "needs these methods, `Done`"
  "./node/hold: Instance.Transport: added": "if a type of yours implements `hold.Instance`"
  "./node/member: ErrGivenUp: removed": "`member.ErrGivenUp`, which is removed"
  "./node/admin: (*Client).Upgrade: removed": "`admin.Client.Upgrade`"
  "./node/admin: GroupsOpen: removed": "`admin.Client.Upgrade`"
  "./node/admin: GroupsPrivate: removed": "`admin.Client.Upgrade`"
  "./node/client: Config.Resume: removed": "`client.Config.Resume` and `ReturnIfFree` are removed"
  "./node/client: Config.ReturnIfFree: removed": "`client.Config.Resume` and `ReturnIfFree` are removed"
  "./node/internal/hooks: Hooks.On401: removed": "`Hooks.On401`"
routes.txt:
  POST /v1/cluster/upgrade query groups: "the parameter `groups` of its route"
