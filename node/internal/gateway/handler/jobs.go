package handler

import (
	"math"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
)

// This file gives the sessions of held ids their jobs.

// workTerms describes a holder that has sent the sync f.
func workTerms(s *gateway.Session, f *wire.Frame) coordinator.WorkTerms {
	forUser := s.StandsForUser()
	return coordinator.WorkTerms{
		MaxAttempts: int(min(f.Limit, math.MaxInt32)), Queue: store.Queue{ForUser: forUser, Private: !forUser && s.IsPrivate()},
	}
}

// Ready implements gateway.Backend.
func (c *Clients) Ready(s *gateway.Session) {
	if c.Coordinator.ExpectsJobs(s.Client()) {
		c.ServeJobs(s)
	}
}

// Handled implements gateway.Backend. The messages of an id that stands for a user count as done when the user has read them.
func (c *Clients) Handled(s *gateway.Session, f *wire.Frame) {
	if f.At != 0 && f.Seq != 0 {
		c.Coordinator.Handled(s, store.JobName{At: store.At(f.At), With: store.Address{Name: strings.Clone(f.To)}, Seq: store.Seq(f.Seq)})
	}
}

// ServeJobs implements coordinator.Clients, as do the following methods.
func (c *Clients) ServeJobs(holder ownership.Holder) bool {
	s, ok := holder.(*gateway.Session)
	return ok && s.ServeJobs(func(asks bool) gateway.Worker { return c.Coordinator.ServeJobs(s, asks) })
}

func (c *Clients) ServeAllJobs() {
	for s := range c.Sessions {
		c.Ready(s)
	}
}

func (c *Clients) IsHeld(session coordinator.Session) bool {
	s, ok := session.(*gateway.Session)
	return ok && s.HandsOver()
}

// isProgram reports whether a session sends in the name of a program, and not in that of a person or a device.
func (c *Clients) isProgram(s *gateway.Session) bool {
	return sharesKeys(s) || c.storesAsServer(s) && (!s.StandsForUser() || c.Coordinator.IsOfKind(s.Client()))
}

// storesAsServer reports whether a session's stored messages count as a server's. In development mode, the holder of a kind
// needs no server's token, and its jobs and alarms must work as in production.
func (c *Clients) storesAsServer(s *gateway.Session) bool {
	return s.OfServer() || s.Leased() && c.Coordinator.IsOfKind(s.Client())
}
