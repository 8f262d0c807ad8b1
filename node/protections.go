package node

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/api"
)

// protectiveFlags sorts the flags without which a node would give clients more rights than the other nodes do. A hook
// in Go counts as its webhook. Either source of keys counts as --client-keys, so that one can replace the other.
func (c *Config) protectiveFlags() (flags api.ProtectiveFlags) {
	w, m := &c.Webhook, &c.MQTTOptions
	clients, keys := c.ClientTCP.Bind+c.ClientWS.Bind != "" || c.servesMQTT(), c.ClientKeys+c.ClientJWKS != ""
	accounts, certificates := c.servesMQTT() && c.hasAccounts(), c.servesMQTT() && m.ClientCA != ""
	for _, f := range []struct {
		name         string
		applies, has bool
	}{
		{"client-keys", clients, keys},
		{"client-issuer", clients && keys, c.ClientIssuer != ""},
		{"client-user-claim", clients && keys, cmp.Or(c.ClientUserClaim, "sub") != "sub"},
		{"client-tenant-claim", clients && keys, c.ClientTenantClaim != ""},
		{"client-sub-is-user", clients && keys && c.ClientJWKS == "", c.ClientSubIsUser},
		{"login-webhook", clients, w.LoginURL != ""},
		{"message-webhook", clients, w.MessageURL != "" || c.Hooks.BeforeMessage != nil},
		{"join-webhook", clients, w.JoinURL != "" || c.Hooks.BeforeJoin != nil},
		{"friends-webhook", clients, w.FriendsURL != "" || c.Friends != nil},
		{"no-client-edits", clients, c.NoClientEdits},
		{"no-client-streams", clients, c.NoClientStreams},
		{"mqtt-password-file", accounts, m.PasswordFile != ""},
		{access.ACLFlag, accounts, m.ACLFile != ""},
		{"mqtt-tenant", accounts, m.Tenant != ""},
		{"mqtt-client-ca", c.servesMQTT(), m.ClientCA != ""},
		{"mqtt-client-crl", certificates, m.ClientCRL != ""},
		{"mqtt-cert-topics", certificates, len(m.CertTopics) > 0},
		{"mqtt-refuse-filters", c.servesMQTT(), len(m.RefuseFilters) > 0},
	} {
		switch {
		case !f.applies, c.Dev:
		case f.has:
			flags.Has = append(flags.Has, f.name)
		default:
			flags.Lacks = append(flags.Lacks, f.name)
		}
	}
	return flags
}

// runProtections begins with the first lease. Before that, the table may be replaying protections that were removed.
func (n *Node) runProtections(ctx context.Context) {
	select {
	case <-n.ready:
		n.api.Protections.Run(ctx)
	case <-ctx.Done():
	}
}

// lacksProtection reports whether this node lacks a recorded flag, and logs when that begins. Each renewal of the
// lease calls it.
func (n *Node) lacksProtection() bool {
	obstacle := n.api.Protections.Obstacle()
	if was := n.unprotected.Swap(obstacle != ""); obstacle != "" && !was {
		n.log.Error("this node admits no client: " + obstacle)
	}
	return obstacle != ""
}

// mayAdmit implements gateway.Config.MayAdmit. The client is not authenticated yet, so it does not learn the flag.
func (n *Node) mayAdmit() *wire.Error {
	if n.lacksProtection() {
		return wire.Errorf(wire.Draining, "this node lacks a setting of its cluster, which `imctl cluster health` names: try another node")
	}
	return nil
}

// recordKind implements handler.Config.RecordKind. The service is made after the sessions.
func (n *Node) recordKind(ctx context.Context, instance wire.ClientID) *wire.Error {
	return n.api.KindRecorder.Announcing(ctx, instance)
}

// noteHolder records the user of a holder's connection.
func (n *Node) noteHolder(id wire.ClientID) {
	if !n.cfg.Dev {
		n.api.Protections.NoteHolder(id)
	}
}
