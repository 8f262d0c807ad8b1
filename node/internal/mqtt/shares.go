package mqtt

import (
	"maps"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// The publisher of a shared message has its answer once one member has queued it. If that member's
// connection ends first, the message goes to another one. That is so for QoS 1 until the PUBACK, and
// for QoS 2 until it is written: afterwards the standard forbids it.

// maxOwed limits the bytes of written messages that a connection keeps for other members.
const maxOwed = 2 << 20

// acceptForShare takes a message of a shared subscription. After a refusal the router tries another
// member. The publisher does not wait for this client.
func (c *conn) acceptForShare(d *delivery, f *wire.Forward) (transport.Parcel, wire.Code) {
	c.mu.Lock()
	sub := c.subs.share(f.Share)
	c.mu.Unlock()
	if sub == nil || !c.mayReceive(d.m.Topic) {
		return transport.Parcel{}, wire.NotOwner
	}
	d.how.Add(&sub.Subscription, d.m, "")
	if d.how.QoS > 0 {
		d.share = sub
	}
	parcel := transport.Parcel{Outbound: d, Size: d.size(), Confirm: transport.WhenQueued}
	switch {
	case f.Again == 0: // another member may have space
	case d.how.QoS == 0 && len(f.Props) > 0: // a slow reader loses it
		return transport.Parcel{}, wire.NotOwner
	case f.Counter == unattended:
		parcel.Room = transport.Wide
	default:
		parcel.Room = transport.Ample
	}
	return parcel, wire.None
}

// unattended is the id of a message that no connection waits for, such as one that is passed on: see
// nextID. It waits for space, and leaves half of that to new messages. Otherwise the backlog of one slow
// member would end the connection of the next one, and so on in a circle.
const unattended = 1

// oweLocked returns d if the connection keeps it until its PUBACK, and otherwise nil.
func (c *conn) oweLocked(d *delivery) *delivery {
	if d.share == nil || d.m.QoS == 2 || c.out.owed+d.size() > maxOwed || !c.memory.Take(d.size()) {
		return nil
	}
	c.out.owed += d.size()
	return d
}

// settleLocked frees the result of oweLocked.
func (c *conn) settleLocked(d *delivery) {
	if d != nil {
		c.out.owed -= d.size()
		c.memory.Give(d.size())
	}
}

// passOn gives other members the shared messages that this client has not finished with.
func (c *conn) passOn(unwritten []transport.Outbound) {
	var left []*delivery
	c.mu.Lock()
	for _, id := range slices.Sorted(maps.Keys(c.out.flights)) {
		if d := c.out.flights[id].owed; d != nil {
			left = append(left, d)
			c.settleLocked(d)
		}
	}
	c.out.flights = nil
	for _, outbound := range unwritten {
		if d := outbound.(*delivery); d.share != nil && !d.refused {
			left, d.refused = append(left, d), true
		}
	}
	left = slices.DeleteFunc(left, func(d *delivery) bool { return d.void })
	c.mu.Unlock()
	c.handOver(left)
}
