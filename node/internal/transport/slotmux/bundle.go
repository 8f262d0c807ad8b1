package slotmux

import (
	"slices"
	"time"

	"imroute/mesh/wire"
)

// ackDelay is how long the acknowledgement of a bundled message waits for those of the other slots.
const ackDelay = time.Millisecond

// handOverBundle gives each slot its own copy, because a handler may change its payload.
func (c *carrier) handOverBundle(bundle []byte) error {
	numbers, body, err := wire.SplitBundle(bundle)
	for _, number := range numbers {
		c.handOver(number, body, len(numbers) > 1)
	}
	return err
}

func (c *carrier) holdAckLocked(slot *Conn, body []byte) {
	if c.acks == nil {
		c.acks = map[string][]*Conn{}
		time.AfterFunc(ackDelay, func() {
			c.mux.mu.Lock()
			defer c.mux.mu.Unlock()
			c.flushAcksLocked()
		})
	}
	c.acks[string(body)] = append(c.acks[string(body)], slot)
	slot.ackWaits = true
}

// flushAcksOfLocked precedes a slot's other frames, which may end its session.
func (c *carrier) flushAcksOfLocked(slot *Conn) {
	if slot.ackWaits {
		c.flushAcksLocked()
	}
}

func (c *carrier) flushAcksLocked() {
	if c.over {
		return
	}
	for body, all := range c.acks {
		for slots := range slices.Chunk(all, wire.MaxBundle) {
			numbers := make([]uint32, len(slots))
			for i, slot := range slots {
				numbers[i], slot.ackWaits = slot.number, false
			}
			c.out = wire.AppendBundle(c.out, numbers, []byte(body))
		}
	}
	c.acks = nil
	c.wakeWriterLocked()
}
