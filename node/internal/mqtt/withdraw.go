package mqtt

import (
	"cmp"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/routing/purge"
)

// This file keeps texts that were recalled, deleted or edited from the client.

var (
	_ purge.Withdrawer = (*conn)(nil)
	_ purge.Withdrawer = (*delivery)(nil)
)

// Withdraw looks at the messages that are not in the session's queue: retained ones that wait for space, and those that
// are kept for other members of a share.
func (c *conn) Withdraw(gone *purge.Set) {
	own := c.host.Client()
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.scanner; s != nil && gone.HasUsers() {
		s.outdated = true
		for _, d := range s.due {
			d.withdrawLocked(own, gone)
		}
	}
	for _, f := range c.out.flights {
		if f.owed != nil {
			f.owed.withdrawLocked(own, gone)
		}
	}
}

func (d *delivery) Withdraw(gone *purge.Set) {
	d.c.mu.Lock()
	defer d.c.mu.Unlock()
	d.withdrawLocked(d.c.host.Client(), gone)
}

func (d *delivery) withdrawLocked(own wire.ClientID, gone *purge.Set) {
	d.void = d.void || d.update(own, gone) && !strings.HasPrefix(d.m.Topic, presencePrefix)
}

// update gives d the text of an edit, and reports whether the message is gone instead.
func (d *delivery) update(own wire.ClientID, gone *purge.Set) (isGone bool) {
	current := purge.Current(gone, own, d.m)
	if current != nil && current != d.m {
		d.edited.Store(current)
	}
	return current == nil
}

// current returns the message with its latest text.
func (d *delivery) current() *mqttmsg.Message { return cmp.Or(d.edited.Load(), d.m) }

// appendVoidLocked stands in for a message that the client does not get. An earlier connection may have
// got one with QoS 2. The client then holds its packet id until a PUBREL comes.
func (d *delivery) appendVoidLocked(dst []byte) ([]byte, wire.Code) {
	if !d.dup || d.how.QoS != 2 {
		return dst, wire.Gone
	}
	d.m = &mqttmsg.Message{} // so that no Tail follows
	d.c.out.put(d.storedID, flight{awaits: packet.PUBCOMP})
	return d.c.encode(dst, &packet.Ack{Kind: packet.PUBREL, PacketID: d.storedID}), wire.None
}

// Withdraw drops the messages that no other member has been offered yet.
func (b *backlog) Withdraw(gone *purge.Set) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left = slices.DeleteFunc(b.left, func(d *delivery) bool {
		has := d.update(b.c.host.Client(), gone)
		if has {
			b.c.memory.Give(backlogCost(d))
		}
		return has
	})
}
