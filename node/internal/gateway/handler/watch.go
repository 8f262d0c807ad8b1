package handler

import (
	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing/presence"
)

func (c *Clients) Watch(s *gateway.Session, f *wire.Frame) { c.watcher(s).Watch(f) }

// watcher returns the session's watcher. A session makes one call at a time.
func (c *Clients) watcher(s *gateway.Session) *presence.Watcher {
	a := stateOf(s)
	if a.watcher == nil {
		a.watcher = c.Presence.NewWatcher(s, func(kind wire.Kind, id, list string) *wire.Error {
			return c.Policy.MayWatch(s, kind, id, list)
		})
	}
	return a.watcher
}

// EnterWatch is presence.Config.Enter.
func (c *Clients) EnterWatch(h presence.Holder, group string, enter func()) *wire.Error {
	s, ok := h.(*gateway.Session)
	if !ok {
		return c.Policy.Guard.Enter(c.ctx, access.MembershipOf(h.Client(), group), true, func(bool) { enter() })
	}
	joined := func() bool { return stateOf(s).member.Has(groupOf(s, group)) }
	why := c.Policy.EnterWatch(c.ctx, s, group, joined, func(bool) { enter() })
	closeIfUndecided(s, why)
	return why
}
