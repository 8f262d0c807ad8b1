package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// crowdMessage is what became of one message.
type crowdMessage struct {
	from, to  int
	delivered bool   // the sender received "delivered"
	seq       uint64 // or "stored" with this number
	arrived   bool
	logouts   int // of the recipient when it arrived. A new client cannot know a repeat
}

const crowdProbe = "probe"

// crowdText returns the payload of a message: its number, then noise that a store cannot compress.
func crowdText(number int) []byte {
	text := binary.BigEndian.AppendUint32(make([]byte, 0, crowdPayload), uint32(number))
	noise := rand.NewPCG(1, uint64(number))
	for len(text) < crowdPayload {
		text = binary.BigEndian.AppendUint64(text, noise.Uint64())
	}
	return text[:crowdPayload]
}

func (c *crowd) received(member, logouts int, payload []byte) {
	if string(payload) == crowdProbe {
		return
	}
	number := -1
	if len(payload) == crowdPayload {
		number = int(binary.BigEndian.Uint32(payload))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if number < 0 || number >= len(c.messages) || !bytes.Equal(payload, crowdText(number)) {
		c.verdict.Damaged++
		return
	}
	m := &c.messages[number]
	if member != m.to {
		if member != m.from { // a sender's new session may get a copy of a stored message
			c.verdict.Faults["messages reached the wrong client"]++
		}
		return
	}
	if m.arrived && m.logouts == logouts {
		c.verdict.Duplicated++
	}
	m.arrived, m.logouts = true, logouts
}

func (c *crowd) answered(number int, r client.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch r.Code {
	case wire.Delivered:
		c.messages[number].delivered = true
		c.tally.Live = append(c.tally.Live, r.RTT)
	case wire.Stored:
		c.messages[number].seq = r.Seq
		c.tally.Stored = append(c.tally.Stored, r.RTT)
	default:
		c.tally.Failed[r.Code.String()]++
	}
}

// checkAtOnce is the number of parallel requests of the final check.
const checkAtOnce = 32

// check follows endTalk. Each delivered message must have arrived, each stored one must be in its
// recipient's history, and each client that has returned must acknowledge a message.
func (c *crowd) check(ctx context.Context) crowdReport {
	c.mu.Lock()
	messages, members := slices.Clone(c.messages), slices.Clone(c.members)
	c.mu.Unlock()
	var g errgroup.Group
	g.SetLimit(checkAtOnce)
	request := func(fault string, do func() error) {
		g.Go(func() error {
			if err := do(); err != nil {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.verdict.Faults[fault+" ("+codeOf(err)+")"]++
			}
			return nil
		})
	}
	// A member that is not up has been reported already, and would only make the check wait.
	for number, m := range messages {
		switch {
		case m.delivered:
			c.checked(m.arrived)
		case m.seq != 0 && members[m.to].up && c.clients[m.to] != nil:
			request("stored messages could not be read", func() error { return c.readBack(ctx, number, m) })
		}
	}
	for i, m := range members {
		from := (i + 1) % len(members)
		if m.returned && members[from].up && c.clients[from] != nil {
			request("returned clients could not be reached", func() error {
				_, err := c.clients[from].Send(ctx, c.id(i), []byte(crowdProbe), client.WithAck(wire.AckClient))
				return err
			})
		}
	}
	_ = g.Wait() // failures are in the verdict
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.verdict
	c.verdict = newCrowdReport()
	return r
}

func (c *crowd) readBack(ctx context.Context, number int, m crowdMessage) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	page, err := c.clients[m.to].History(ctx, client.ToUser(c.id(m.from)), client.Page{Before: m.seq + 1, Limit: 1})
	if err == nil {
		c.checked(len(page) == 1 && page[0].Seq == m.seq && bytes.Equal(page[0].Payload, crowdText(number)))
	}
	return err
}

func (c *crowd) checked(found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.verdict.Checked++
	if !found {
		c.verdict.Lost++
	}
}
