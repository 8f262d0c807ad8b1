package access

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// A message for an MQTT client may wait long after it was admitted, and a filter is in no group from
// which a fence could expel it. So the message is checked again right before it is written.

// Fences counts the changes of access and of the ACL file that this node has enforced, from 1 on. A message
// that was admitted under the present count needs no further check.
func (p *Policy) Fences() uint32 { return p.Guard.fences.Load() + p.accounts.Changes() + 1 }

// MayDeliver reports whether a client is known to have access to a message. It never waits, not even for
// a lock, so a caller may hold that of the session. After false, Recheck decides. a may be nil.
func (p *Policy) MayDeliver(c Client, a *accounts.Account, m *mqttmsg.Message) bool {
	return p.MayReceive(a, m.Topic) && p.Admits(c, a, m)
}

// Admits is MayDeliver for a message that has passed MayReceive.
func (p *Policy) Admits(c Client, a *accounts.Account, m *mqttmsg.Message) bool {
	switch p.modeOfTopic(c.Client().Tenant, m.Topic) {
	case Open:
		return true
	case Granted:
		if p.grantsMessage(c, a, m) {
			return true
		}
	case Members:
	}
	g := p.Guard
	if !g.mu.TryRLock() {
		return false
	}
	defer g.mu.RUnlock()
	return g.proofs.has(MembershipOf(c.Client(), m.Topic))
}

// HidesFromFilters reports whether a device needs a subscription to the exact topic of a message, beside a
// membership. Otherwise a device with a wide filter would wait for the store at each message of each room. It does
// not wait.
func (p *Policy) HidesFromFilters(c Client, a *accounts.Account, m *mqttmsg.Message) bool {
	return m.MayBeOfRoom() && c.IsDevice() && p.modeOfTopic(c.Client().Tenant, m.Topic) == Granted && !p.grantsMessage(c, a, m)
}

// modeOfTopic returns who may read a topic. One that is no group has no members and no setting. The node's own
// topics have other rules.
func (p *Policy) modeOfTopic(tenant, topic string) Mode {
	mode := p.ModeOf(tenant, "")
	switch {
	case mode == Open && p.Table.GroupRules() == nil:
		return Open
	case filter.IsGroup(topic):
		return p.ModeOf(tenant, topic)
	case mode == Granted && !mqttmsg.IsOfNode(topic):
		return Granted
	}
	return Open
}

// grantsMessage is HasGrant for a message. A device that neither an ACL file nor a list confines gets only what
// other devices, and back ends as MQTT publishers, have sent. So it reads no room, whatever its name. The same goes
// for a filter that the join hook has merely allowed.
func (p *Policy) grantsMessage(c Client, a *accounts.Account, m *mqttmsg.Message) bool {
	screened := p.ScreensJoins(c)
	if (c.IsDevice() || screened) && !m.MayBeOfRoom() || p.hasACL(a) {
		return true
	}
	listed, _, _ := c.Grants().Subscribe(m.Topic)
	return listed || c.OfServer() || screened && c.Consents().covers(m.Topic)
}

// QueueGrant returns what the store must know of a login to apply grantsMessage to its queue. A join list and
// the join hook count for all messages, because MayDequeue and MayDeliver refuse those that they do not allow.
func (p *Policy) QueueGrant(c Client, a *accounts.Account) mqttmsg.Grant {
	_, hasList, _ := c.Grants().Subscribe("#")
	switch {
	case !p.PrivateByDefault(), hasList, p.hasACL(a), p.ScreensJoins(c), c.OfServer():
		return mqttmsg.GrantAll
	case c.IsDevice():
		return mqttmsg.GrantOfDevices
	}
	return mqttmsg.GrantNone
}

// recheckPause follows a question that the store has not answered.
const recheckPause = 250 * time.Millisecond

// Recheck asks the ACL file, and the store whether a client has access to a private group. It does not block.
// Unless the node ends, another goroutine calls done with the result, which holds while Fences returns fences.
func (p *Policy) Recheck(c Client, a *accounts.Account, m *mqttmsg.Message, done func(fences uint32, why *wire.Error)) {
	g := p.Guard
	g.tasks.Go(func() {
		fences := p.Fences()
		var why *wire.Error
		switch {
		case !p.MayReceive(a, m.Topic):
			why = Unreadable(m.Topic)
		case filter.IsGroup(m.Topic):
			why = g.Enter(g.ctx, MembershipOf(c.Client(), m.Topic), p.grantsMessage(c, a, m), func(bool) {})
		case !p.Admits(c, a, m):
			why = errNoGroup
		}
		if why != nil && why.Code != wire.Forbidden {
			clock.Sleep(g.ctx, recheckPause)
		}
		done(fences, why)
	})
}
