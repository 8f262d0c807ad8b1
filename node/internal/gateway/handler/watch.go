package handler

import (
	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing/presence"
)

func (c *Clients) Watch(s *gateway.Session, f *wire.Frame) { c.watcher(s).Watch(f) }

// watcher returns the session's watcher. A session makes one call at a time.
func (c *Clients) watcher(s *gateway.Session) *presence.Watcher {
	a := stateOf(s)
	if a.watcher == nil {
		a.watcher = c.Presence.NewWatcher(s, watchPolicy{c, s})
	}
	return a.watcher
}

// watchPolicy implements presence.Policy for one session.
type watchPolicy struct {
	c *Clients
	s *gateway.Session
}

func (p watchPolicy) MayWatch(kind wire.Kind, id, list string) *wire.Error {
	return p.c.Policy.MayWatch(p.s, kind, id, list)
}

func (p watchPolicy) Enter(group string, enter func()) *wire.Error {
	joined := func() bool { return stateOf(p.s).member.Has(groupOf(p.s, group)) }
	why := p.c.Policy.EnterWatch(p.c.ctx, p.s, group, joined, func(bool) { enter() })
	closeIfUndecided(p.s, why)
	return why
}
