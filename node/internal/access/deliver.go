package access

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/access/accounts"
)

// A message for an MQTT client may wait long after it was admitted, and a filter is in no group from
// which a fence could expel it. So the message is checked again right before it is written.

// Fences counts the changes of access and of the ACL file that this node has enforced, from 1 on. A message
// that was admitted under the present count needs no further check.
func (p *Policy) Fences() uint32 { return p.Guard.fences.Load() + p.accounts.Changes() + 1 }

// MayDeliver reports whether a client is known to have access to a topic. It never waits, not even for
// a lock, so a caller may hold that of the session. After false, Recheck decides. a may be nil.
func (p *Policy) MayDeliver(client wire.ClientID, a *accounts.Account, topic string) bool {
	if !p.MayReceive(a, topic) {
		return false
	}
	if !p.ForMembers(client.Tenant, topic) {
		return true
	}
	g := p.Guard
	if !g.mu.TryRLock() {
		return false
	}
	defer g.mu.RUnlock()
	return g.proofs.has(SeatOf(client, topic))
}

// recheckPause follows a question that the store has not answered.
const recheckPause = 250 * time.Millisecond

// Recheck asks the ACL file, and the store whether a client has access to a private group. It does not block.
// Unless the node ends, another goroutine calls done with the result, which holds while Fences returns fences.
func (p *Policy) Recheck(client wire.ClientID, a *accounts.Account, group string, done func(fences uint32, why *wire.Error)) {
	g := p.Guard
	g.tasks.Go(func() {
		fences := p.Fences()
		if !p.MayReceive(a, group) {
			done(fences, Unreadable(group))
			return
		}
		why := p.Enter(g.ctx, client, group, func(bool) {})
		if why != nil && why.Code != wire.Forbidden {
			clock.Sleep(g.ctx, recheckPause)
		}
		done(fences, why)
	})
}
