package handler

import (
	"context"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/gateway"
	"imroute/node/internal/store"
	"imroute/node/internal/telemetry/refusal"
)

// schedule carries out a send frame that schedules m, or removes a scheduled message. The policy has allowed it.
func (c *Clients) schedule(s *gateway.Session, sender uint64, m *wire.Forward, f *wire.Frame, timeout time.Duration) {
	scheduling := store.Scheduling{Own: !c.storesAsServer(s), Call: wire.Stamp{Caller: sender, Number: f.ID}}
	if c.isOwnUserOfServer(s, f) && f.To == s.Client().ID && s.HandsOver() {
		scheduling.Holder = s.Epoch()
	}
	if f.Unschedule != "" {
		scheduling.Key = strings.Clone(f.Unschedule)
		c.Coordinator.Unschedule(s, m, scheduling, timeout)
		return
	}
	scheduling.Key, scheduling.Due, scheduling.FromSession = strings.Clone(f.Schedule), int64(f.Due), true
	scheduling.ByJoinHook = f.Kind == wire.ToGroup && c.Policy.SendsByJoinHook(s, f.To)
	c.Coordinator.Schedule(s, m, c.storedID(s, sender, f), scheduling, timeout)
}

// MaySendDue implements coordinator.Clients.
func (c *Clients) MaySendDue(ctx context.Context, op *store.Op) *wire.Error {
	from := wire.ClientID{Tenant: op.Tenant, ID: op.From}
	if op.Scheduling != nil && op.Scheduling.ByJoinHook {
		if why := c.Policy.ScreenDue(ctx, from, op.To.Name); why != nil {
			return why
		}
	}
	return c.Policy.MaySendDue(ctx, from, op.To.Kind, op.To.Name, op.Uninvited)
}

// RefusedDue implements coordinator.Clients.
func (c *Clients) RefusedDue(op *store.Op, why *wire.Error) {
	sender := wire.ClientID{Tenant: op.Tenant, ID: op.From}
	c.Refusals.Report(refusal.Event{What: refusal.Message, Client: sender, Target: op.To.Name, Code: why.Code, Text: why.Text})
}
