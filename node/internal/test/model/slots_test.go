package model

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/node/internal/routing/ownership"
)

// This is the lease of a connection with fenced slots, and the kick that its holder may not confirm. The other
// worlds let a session be fenced in one step. This one shows what must precede that step for a slot: when the id
// passes on, its former holder can begin no handler. Times are ticks, and ownership.Lease computes the holder's count.

const (
	slotLease  = 3 // the longest that a node grants
	slotMargin = 1 // the holder stops this much earlier
	slotDrift  = 1 // ticks that the holder's clock may miss
)

// slotRule is a rule of fenced slots that the model can remove.
type slotRule uint8

const (
	allSlotRules slotRule = iota
	ruleAwaitConfirmation
	ruleAwaitAfterBreak
	ruleStopBeforeConfirming
	ruleCountFromSent
	ruleSlotMargin
	ruleLatestPing
	ruleWithinNodeLease
	ruleCheckBeforeHandler
	ruleCloseWithFence
	ruleStopRenewing
)

// slotFrame is a ping or pong in flight. Any frame may overtake any other, which covers each order of a real
// connection.
type slotFrame struct {
	flies   bool
	age     int8 // of the ping, on the holder's clock
	granted int8
}

// slotWorld has durations instead of times. So it has few states, however long it runs.
type slotWorld struct {
	// The holder.
	holds     bool
	leaseLeft int8 // on its clock
	missed    int8 // ticks

	// The connection. Frames that are in flight to the holder when it breaks may still arrive.
	ping, pong         slotFrame
	kick, confirmation bool
	broken             bool // the node has noticed; the holder may never

	// The node.
	grantLeft int8 // of its latest grant
	ending    bool // the slot has ended, and the node has to fence it
	sinceEnd  int8
	confirmed bool
	cutOff    bool // from the leader
	nodeLeft  int8 // until the leader expires it then

	passed bool // the id may have a successor
}

// slotStep leads from one world to the next.
type slotStep struct {
	name string
	next slotWorld
}

type slotModel struct{ without slotRule }

func (w *slotWorld) tickAtNode() {
	w.grantLeft, w.nodeLeft = max(w.grantLeft-1, 0), max(w.nodeLeft-1, 0)
	if w.ending {
		w.sinceEnd = min(w.sinceEnd+1, 2*slotLease)
	}
}

func (w *slotWorld) tickAtHolder() {
	w.leaseLeft = max(w.leaseLeft-1, 0)
	for _, f := range []*slotFrame{&w.ping, &w.pong} {
		if f.flies {
			f.age = min(f.age+1, slotLease)
		}
	}
}

// mayBegin is the holder's check before a handler. A timer alone would be late after a pause.
func (m slotModel) mayBegin(w slotWorld) bool {
	return w.holds && (w.leaseLeft > 0 || m.without == ruleCheckBeforeHandler)
}

// mayFence is the node's decision that the holder has given the id up.
func (m slotModel) mayFence(w slotWorld) bool {
	switch {
	case !w.ending:
		return false
	case w.broken && m.without == ruleAwaitAfterBreak, !w.broken && m.without == ruleAwaitConfirmation:
		return true
	}
	return w.confirmed || w.grantLeft == 0
}

// grant is the lease_ms of a pong. 0: the node renews the lease no more.
func (m slotModel) grant(w slotWorld) int8 {
	switch {
	case w.sinceEnd >= slotLease && !w.confirmed && m.without != ruleStopRenewing:
		return 0
	case w.cutOff && m.without != ruleWithinNodeLease:
		return w.nodeLeft
	}
	return slotLease
}

// leaseAfter is the time that a pong leaves the holder.
func (m slotModel) leaseAfter(pong slotFrame) int8 {
	sent, margin := -time.Duration(pong.age), time.Duration(slotMargin)
	if m.without == ruleCountFromSent {
		sent = 0
	}
	if m.without == ruleSlotMargin {
		margin = 0
	}
	return int8(ownership.NewLease(slotLease, margin).Until(sent, time.Duration(pong.granted)))
}

func (m slotModel) steps(from slotWorld) (steps []slotStep) {
	step := func(name string, possible bool, change func(w *slotWorld)) {
		if next := from; possible {
			change(&next)
			steps = append(steps, slotStep{name, next})
		}
	}
	step("the clocks advance", true, func(w *slotWorld) {
		w.tickAtNode()
		w.tickAtHolder()
	})
	step("the holder's clock misses a tick", from.missed < slotDrift, func(w *slotWorld) {
		w.tickAtNode()
		w.missed++
	})

	step("the holder sends a ping", !from.ping.flies && !from.broken, func(w *slotWorld) { w.ping = slotFrame{flies: true} })
	step("the holder reads a pong", from.pong.flies, func(w *slotWorld) {
		w.leaseLeft, w.pong = max(w.leaseLeft, m.leaseAfter(w.pong)), slotFrame{}
	})
	step("the holder reads the kick, and confirms it", from.kick, func(w *slotWorld) {
		w.kick, w.confirmation = false, true
		w.holds = m.without == ruleStopBeforeConfirming
	})

	step("the node reads a ping", from.ping.flies && !from.pong.flies && !from.broken, func(w *slotWorld) {
		if granted := m.grant(from); granted > 0 {
			w.pong = slotFrame{flies: true, age: w.ping.age, granted: granted}
			if !w.ending || m.without != ruleLatestPing {
				w.grantLeft = max(w.grantLeft, granted)
			}
		}
		w.ping = slotFrame{}
	})
	step("the node kicks the slot", !from.ending, func(w *slotWorld) { w.ending, w.kick = true, true })
	step("the node reads the confirmation", from.confirmation && !from.broken, func(w *slotWorld) {
		w.confirmation, w.confirmed = false, true
	})
	step("the node finds the connection broken", !from.broken, func(w *slotWorld) { w.ending, w.broken = true, true })
	step("the node reports the slot as fenced", !from.passed && m.mayFence(from), func(w *slotWorld) {
		w.passed = true
		w.broken = w.broken || !w.confirmed && m.without != ruleCloseWithFence
	})

	step("the node dies, or loses its leader", !from.cutOff, func(w *slotWorld) { w.cutOff, w.nodeLeft = true, slotLease })
	step("the leader expires the node", !from.passed && from.cutOff && from.nodeLeft == 0, func(w *slotWorld) { w.passed = true })
	return steps
}

func (m slotModel) violation(w slotWorld) string {
	switch {
	case w.passed && m.mayBegin(w):
		return "G2: a handler may begin although the id has passed on"
	case w.sinceEnd == 2*slotLease && !m.mayFence(w):
		return "G8: a holder that does not confirm keeps its id for more than two leases"
	}
	return ""
}

// explore visits every state, breadth first. It returns the first violation with its steps, or "".
func (m slotModel) explore() (states int, violation string) {
	first := slotWorld{holds: true}
	reachedFrom := map[slotWorld]slotStep{first: {}}
	for queue := []slotWorld{first}; len(queue) > 0; queue = queue[1:] {
		if violation := m.violation(queue[0]); violation != "" {
			var story []string
			for w := queue[0]; w != first; w = reachedFrom[w].next {
				story = append(story, reachedFrom[w].name)
			}
			slices.Reverse(story)
			return len(reachedFrom), fmt.Sprintf("%s, by\n%s", violation, strings.Join(story, "\n"))
		}
		for _, s := range m.steps(queue[0]) {
			if _, seen := reachedFrom[s.next]; !seen {
				reachedFrom[s.next] = slotStep{s.name, queue[0]}
				queue = append(queue, s.next)
			}
		}
	}
	return len(reachedFrom), ""
}

func TestFencedSlot(t *testing.T) {
	states, violation := slotModel{}.explore()
	t.Logf("%d states", states)
	if violation != "" {
		t.Fatal(violation)
	}
}

// TestFencedSlotRules is TestRules for this world.
func TestFencedSlotRules(t *testing.T) {
	for _, c := range []struct {
		name    string
		without slotRule
		breaks  string
	}{
		{"a kick waits for its confirmation or the lease", ruleAwaitConfirmation, "G2"},
		{"so does a broken connection", ruleAwaitAfterBreak, "G2"},
		{"the holder stops before it confirms", ruleStopBeforeConfirming, "G2"},
		{"the holder counts from the sending of its ping", ruleCountFromSent, "G2"},
		{"the holder's margin", ruleSlotMargin, "G2"},
		{"the node counts from its latest grant, also after the kick", ruleLatestPing, "G2"},
		{"a node grants no more than is left of its own lease", ruleWithinNodeLease, "G2"},
		{"the holder checks the lease before each handler", ruleCheckBeforeHandler, "G2"},
		{"a fence without a confirmation closes the connection", ruleCloseWithFence, "G2"},
		{"an unconfirmed kick ends the renewals", ruleStopRenewing, "G8"},
	} {
		t.Run(c.name, func(t *testing.T) {
			states, violation := slotModel{c.without}.explore()
			t.Logf("%d states to: %s", states, violation)
			if !strings.HasPrefix(violation, c.breaks) {
				t.Fatalf("want a violation of %s", c.breaks)
			}
		})
	}
}
