package serve

import (
	"github.com/spf13/cobra"

	"imroute/cli/internal/help"
	"imroute/cli/kit"
)

// flagGroups places each flag of "node start" in the help, the man page and the manual. The first
// match counts.
var flagGroups = []help.Group{
	{Title: "Common flags", Names: "dev name data bootstrap join advertise token cluster secret-file config"},
	{Title: "Bootstrapping and joining", Names: "secret token-file bootstrap-* founders join-wait discover* non-voter zone leave-on-stop no-context"},
	{Title: "Addresses", Names: "mesh client client-ws admin advertise-*"},
	{Title: "TLS, proxies and browsers", Names: "client-cert client-key client-tls-* admin-* *-proxy proxy-host *-proxies *-origin*"},
	{Title: "Login tokens", Names: "client-keys client-jwks client-issuer client-audience client-*-claim client-sub-is-user restrict-slots"},
	{Title: "MQTT", Names: "mqtt mqtt-*"},
	{Title: "Stored messages", Names: "store* last-seen"},
	{Title: "Backups", Names: "backup-* restore-*"},
	{Title: "Webhooks and hooks", Names: "webhook* *-webhook* hook-* no-client-*"},
	{Title: "Limits", Names: "max-* client-rate client-bytes login-* idle tenant* resume-memory"},
	{Title: "Logs", Names: "log-* audit-log"},
	{Title: "Set at bootstrap", Names: "target-voters remove-after auto-rebalance duplicate-login one-per-class epochs-above " +
		"lease renew margin quiet heartbeat election"},
	{Title: "Tuning", Names: "assign-policy disk-timeout drain-timeout max-program-streams"},
}

// hiddenFlags are for tests and rare tuning. No page of the manual needs them, and the help leaves them out.
var hiddenFlags = []string{
	"check-every", "discover-wait", "friends-ttl", "journal", "lanes", "limit-burst", "parent-pipe", "removed-exit-code",
	"store-log", "takeover-burst", "takeover-every",
}

// describeFlags groups the flags of "node start", and lists their values for completion.
func describeFlags(c *cobra.Command) {
	for _, name := range hiddenFlags {
		_ = c.Flags().MarkHidden(name) // the flag exists
	}
	help.GroupFlags(c.Flags(), flagGroups)
	kit.OneOf(c, "assign-policy", "min-clients", "round-robin", "hash")
	kit.OneOf(c, "discover", "lan", "off")
	kit.OneOf(c, "duplicate-login", "replace", "reject")
	kit.OneOf(c, "founders", "any", "listed", "none")
	kit.OneOf(c, "hook-failure", "refuse", "allow")
	kit.OneOf(c, "log-format", "text", "json")
	kit.OneOf(c, "log-level", "debug", "info", "warn", "error")
	kit.OneOf(c, "message-webhook-kinds", "client", "user", "group", "prefix", "all", "others", "service")
	kit.OneOf(c, "webhook-events", "connected", "disconnected", "undeliverable", "kept", "change", "publish")
}
