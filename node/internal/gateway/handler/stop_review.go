package handler

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
)

var errUnreadable = wire.Errorf(wire.Unavailable,
	"the back end must allow the whole text, which cannot be read now: try again")

// Screens implements coordinator.Clients.
func (c *Clients) Screens(s coordinator.Session, kind wire.Kind) bool {
	return c.Policy.ScreensMessages(s, kind) && c.Hooks.WantsWholeStreams()
}

// ReviewStop implements coordinator.Clients. A replacement is left to the regular review at the author's node,
// which reads the text that the stop has left.
func (c *Clients) ReviewStop(ctx context.Context, stop *store.Op) *wire.Error {
	select {
	case c.reviews.turns <- struct{}{}:
		defer func() { <-c.reviews.turns }()
	case <-ctx.Done():
		return errUnreadable
	}
	reply, err := c.Coordinator.Read(ctx, store.QuestionOf(store.OneMessageQuery(stop)))
	if err != nil {
		return errUnreadable
	}
	if len(reply.Changes) == 0 || reply.Changes[0].State == nil || !reply.Changes[0].State.Open {
		return nil // the store has another answer now
	}
	m := &reply.Changes[0]
	why := c.judgeStopped(ctx, stop.Tenant, m)
	if why == nil {
		stop.Screened, stop.Author, stop.ID = true, m.State.Author, uint64(len(m.Payload))
	}
	return why
}

func (c *Clients) judgeStopped(ctx context.Context, tenant string, m *store.Change) *wire.Error {
	r := &review{to: m.To, seq: m.Seq, from: wire.ClientID{Tenant: tenant, ID: m.From}, kind: wire.ToUser}
	if m.To.Kind == wire.ToGroup {
		r.kind = wire.ToGroup
	}
	if c.Hooks == nil || !c.Hooks.WantsMessage(r.kind) || !c.Hooks.WantsWholeStreams() { // the author's node has other settings
		return nil
	}
	_, why := c.judge(ctx, r, m, m.Payload, false)
	return why
}
