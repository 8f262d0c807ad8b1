package node

import (
	"net/url"
	"strings"
	"time"

	"imroute/node/internal/api/settings"
)

// comparedFlags lists what should be equal on all nodes. A test makes sure that each flag of "imctl node start" is
// either here or known to be a node's own.
func (c *Config) comparedFlags() []settings.Group {
	d, w, l, m := DefaultConfig(), &c.Webhook, &c.Limits, &c.MQTTOptions
	value, set, file := settings.Value[string], settings.Set, settings.File
	number, on, duration := settings.Value[int], settings.Value[bool], settings.Value[time.Duration]
	var groups []settings.Group
	add := func(name string, flags ...settings.Flag) {
		groups = append(groups, settings.Group{Name: name, Flags: flags})
	}
	add("logins",
		file("client-keys", c.ClientKeys), value("client-jwks", c.ClientJWKS), value("client-issuer", c.ClientIssuer),
		set("client-audience", strings.FieldsFunc(c.ClientAudience, func(r rune) bool { return r == ',' || r == ' ' })),
		value("client-user-claim", c.ClientUserClaim, "sub"), value("client-tenant-claim", c.ClientTenantClaim),
		value("client-sub-is-user", c.subIsUser()), value("login-webhook", w.LoginURL),
	)
	add("hooks",
		value("message-webhook", w.MessageURL), set("message-webhook-kinds", c.Hooks.Kinds), on("message-webhook-stored", c.Hooks.StoredOnly),
		value("message-webhook-streams", c.Hooks.Streams, "whole"),
		value("join-webhook", w.JoinURL), duration("hook-timeout", c.Hooks.Timeout, 2*time.Second), value("hook-failure", c.Hooks.OnFailure, "refuse"),
		on("no-client-edits", c.NoClientEdits), on("no-client-streams", c.NoClientStreams),
	)
	add("webhooks",
		value("webhook", w.URL), value("webhook-secret", w.Secret), set("webhook-events", w.Events), set("webhook-topics", w.Topics),
		number("webhook-queue-bytes", w.QueueBytes), value("friends-webhook", w.FriendsURL), duration("friends-ttl", w.FriendsTTL, 30*time.Second),
	)
	add("limits",
		number("max-payload", c.MaxPayload, d.MaxPayload), number("max-open-streams", int(c.MaxOpenStreams)), duration("idle", c.Idle, d.Idle),
		number("client-rate", l.ClientRate), number("client-bytes", l.ClientBytes), number("tenant-rate", l.TenantRate),
		number("tenant-bytes", l.TenantBytes), number("tenant-sessions", l.TenantSessions), number("tenant-logins", l.TenantLogins),
		number("tenant-groups", l.TenantGroups), duration("limit-burst", l.Burst, time.Second), file("tenants", l.File),
		number("takeover-burst", c.TakeoverBurst, d.TakeoverBurst), duration("takeover-every", c.TakeoverEvery, d.TakeoverEvery),
	)
	add("the store", value("store", databaseName(c.Store)), on("last-seen", c.LastSeen))
	if c.ClientWS.Bind != "" {
		add("browsers", set("allowed-origins", c.AllowedOrigins), on("any-origin", c.AnyOrigin))
	}
	if c.ClientTCP.Bind+c.ClientWS.Bind != "" {
		add("proxies", set("trusted-proxies", c.TrustedProxies), on("behind-tls-proxy", c.ClientTLS.ByProxy))
	}
	if c.servesMQTT() {
		add("MQTT",
			file("mqtt-client-ca", m.ClientCA), file("mqtt-client-crl", m.ClientCRL), set("mqtt-cert-topics", m.CertTopics),
			file("mqtt-password-file", m.PasswordFile), file("mqtt-acl-file", m.ACLFile), on("mqtt-anonymous", m.Anonymous),
			value("mqtt-tenant", m.Tenant), set("mqtt-refuse-filters", m.RefuseFilters), duration("mqtt-max-keep-alive", m.MaxKeepAlive),
			duration("mqtt-max-session-expiry", m.MaxSessionExpiry), number("mqtt-queue-bytes", m.QueueBytes, 64<<20), number("mqtt-window", m.Window),
		)
	}
	if b := &c.Backups; b.To != nil {
		add("backups",
			duration("backup-every", b.Every, defaultBackupEvery), number("backup-keep", b.Keep, defaultBackupKeep),
			on("backup-keep-all", b.KeepAll), set("backup-encrypt-to", strings.Fields(b.Recipients)),
		)
	}
	return groups
}

// databaseName leaves out the rest of an address, because nodes may reach one database by different hosts and users.
func databaseName(store string) string {
	if u, err := url.Parse(store); err == nil && store != "" {
		return "database " + u.Path
	}
	return store
}

// unsetFlags lists the protective flags that would apply to this node, and that it lacks.
func (c *Config) unsetFlags() (unset []string) {
	for _, f := range []struct {
		name  string
		lacks bool
	}{
		{"backup-to", c.Backups.To == nil},
		{"backup-encrypt-to", c.Backups.To != nil && c.Backups.Recipients == ""},
		{"client-rate", c.Limits.ClientRate == 0},
		{"max-open-streams", c.MaxOpenStreams == 0 && !c.NoClientStreams},
		{"mqtt-max-session-expiry", c.servesMQTT() && c.MQTTOptions.MaxSessionExpiry == 0},
		{"trusted-proxies", c.ClientTLS.ByProxy && len(c.TrustedProxies) == 0},
	} {
		if f.lacks && !c.Dev {
			unset = append(unset, f.name)
		}
	}
	return unset
}

// subIsUser returns the value of --client-sub-is-user, or "" if it is absent or its false changes nothing.
func (c *Config) subIsUser() string {
	switch {
	case c.ClientJWKS != "" && c.ClientSubIsID:
		return "false"
	case c.ClientSubIsUser:
		return "true"
	}
	return ""
}
