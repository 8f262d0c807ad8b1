package persist

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store/mqttstate"
)

// A value that is published again must not overtake the earlier messages of its publisher. The store cannot send
// those first: it has no plain messages, and a new writer of a database has only the last value. They may still
// come from the publisher's node, which flush waits for, or from the publisher, which corrections wait for.

const (
	// repeatWait is the time for a connected publisher to repeat its messages.
	repeatWait = 2 * republishTick
	// sessionWait is the time for a publisher with a persistent session to return. A node that is cut off may
	// keep the connection for ten seconds beyond its lease.
	sessionWait = 15 * time.Second
	// cleanWait is the time for other publishers after a change of writer or a partition. They need not repeat
	// anything, but some do.
	cleanWait = 5 * time.Second
)

// correction is a republish that waits for its publisher. Times are those of package clock.
type correction struct {
	mqttstate.Republish
	since     time.Duration
	awayWait  time.Duration // with a publisher that is away
	connected time.Duration // since when the publisher is; 0: it is away
	settled   bool
}

// corrections has the republishes that wait, within republishBytes. One goroutine owns it.
type corrections struct {
	st      *Store
	waiting []correction
	bytes   int
}

// add lets republishes wait. Those that find no space are settled at once.
func (cs *corrections) add(republishes []mqttstate.Republish, awayWait time.Duration) error {
	now := clock.Now()
	for i, d := range republishes {
		if cs.bytes > republishBytes {
			_, err := cs.st.publishAgain(republishes[i:])
			return err
		}
		cs.waiting = append(cs.waiting, correction{Republish: d, since: now, awayWait: awayWait})
		cs.bytes += republishCost(d)
	}
	return nil
}

// release settles the republishes whose publishers have had their time.
func (cs *corrections) release() error {
	now := clock.Now()
	if cs.st.cfg.Cluster.Leased() == 0 { // the table may be old, and the publishers may be stuck at this node
		for i, c := range cs.waiting {
			cs.waiting[i] = correction{Republish: c.Republish, since: now, awayWait: cleanWait}
		}
		return nil
	}
	defer cs.forgetSettled()
	persistent := map[wire.ClientID]bool{}
	for piece := range slices.Chunk(cs.waiting, republishesAtOnce) {
		if err := cs.settle(piece, now, persistent); err != nil {
			return err
		}
	}
	return nil
}

// settle publishes and marks those of some corrections that are ready.
func (cs *corrections) settle(some []correction, now time.Duration, persistent map[wire.ClientID]bool) error {
	var due []mqttstate.Republish
	var places []int
	for i := range some {
		ready, err := cs.ready(&some[i], now, persistent)
		if err != nil {
			return err
		}
		if ready {
			due, places = append(due, some[i].Republish), append(places, i)
		}
	}
	n, err := cs.st.publishAgain(due)
	for _, i := range places[:n] {
		some[i].settled = true
		cs.bytes -= republishCost(some[i].Republish)
	}
	return err
}

// ready reports whether c has waited long enough. persistent caches the answers of the store.
func (cs *corrections) ready(c *correction, now time.Duration, persistent map[wire.ClientID]bool) (bool, error) {
	from := wire.ClientID{Tenant: c.Topic.Tenant, ID: c.From}
	if cs.st.cfg.Cluster.Online(from) {
		if c.connected == 0 {
			c.connected = now
		}
		return now-c.connected >= repeatWait, nil
	}
	c.connected = 0
	if now-c.since < c.awayWait {
		return false, nil
	}
	if _, known := persistent[from]; !known && c.awayWait < sessionWait {
		head, err := cs.st.Head(cs.st.ctx, from)
		if err != nil {
			return false, err
		}
		persistent[from] = head.Persistent
	}
	if persistent[from] {
		c.awayWait = sessionWait
	}
	return now-c.since >= c.awayWait, nil
}

func (cs *corrections) forgetSettled() {
	cs.waiting = slices.DeleteFunc(cs.waiting, func(c correction) bool { return c.settled })
	if len(cs.waiting) == 0 {
		cs.waiting = nil
	}
}

// flush returns once the messages that this node has sent to the store so far have reached all nodes, or failed.
func (st *Store) flush(ctx context.Context) error {
	// Ops reach the writer in order, so the answer to this harmless op follows theirs.
	if err := st.sendAll([]mqttstate.Op{opOf(wire.ClientID{}, mqttstate.Command{Sweep: &mqttstate.Sweep{}})}); err != nil {
		return err
	}
	return st.cfg.Cluster.Flush(ctx)
}

// flushEverywhere returns once each node has flushed or lost its incarnation, or no message can be that late.
func (st *Store) flushEverywhere() {
	ctx, cancel := context.WithTimeout(st.ctx, mqttstate.RepublishSpan)
	defer cancel()
	st.cfg.Cluster.Everywhere(ctx, func(ctx context.Context, node wire.NodeID) error {
		return st.cfg.Cluster.Ask(ctx, node, &question{Notice: &notice{Flush: true}}, &reply{})
	})
}
