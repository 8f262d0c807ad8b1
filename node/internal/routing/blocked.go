package routing

import "imroute/mesh/wire"

// blocked reports whether the recipient of m blocks its sender. Such a recipient counts as not
// connected, so the message takes the same way, and as long, as one to somebody who is away.
func (r *Router) blocked(m *wire.Forward) bool {
	return r.Rules.Blocks(wire.ClientID{Tenant: m.Tenant, ID: m.To}, m.From)
}
