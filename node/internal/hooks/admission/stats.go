package admission

import (
	"fmt"
	"sync/atomic"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/hooks"
	"imroute/node/internal/hooks/sender"
	"imroute/raftfsm/raftgroup"
)

// counters has what became of the calls of one hook.
type counters struct {
	allowed, changed, refused, failed, overloaded atomic.Uint64

	took    raftgroup.Durations
	failing atomic.Bool  // the last call failed
	last    atomic.Int64 // when it ended, by clock.Now
	lasted  atomic.Int64 // how long it took
}

// record records a call, and reports whether the one before it had failed.
func (c *counters) record(took time.Duration, failed bool) (wasFailing bool) {
	if failed {
		c.failed.Add(1)
	}
	c.took.Add(took)
	c.last.Store(int64(clock.Now()))
	c.lasted.Store(int64(took))
	return c.failing.Swap(failed)
}

func (c *counters) results() map[string]uint64 {
	return map[string]uint64{
		"allowed": c.allowed.Load(), "changed": c.changed.Load(), "refused": c.refused.Load(),
		"failed": c.failed.Load(), "overloaded": c.overloaded.Load(),
	}
}

// Stats is a snapshot of the counters.
type Stats struct {
	Messages, Joins map[string]uint64              // by result
	Took            map[string]raftgroup.Histogram // by hook
	Waiting         int64                          // bytes of the frames in all queues
}

// Stats returns a snapshot of the counters. h may be nil.
func (h *Hooks) Stats() Stats {
	if h == nil {
		h = &Hooks{}
	}
	joins := h.join.stats.results()
	delete(joins, "changed")
	return Stats{
		Messages: h.message.stats.results(), Joins: joins, Waiting: h.waiting.Load(),
		Took: map[string]raftgroup.Histogram{"message": h.message.stats.took.Read(), "join": h.join.stats.took.Read()},
	}
}

// States describes the hooks that exist. h may be nil.
func (h *Hooks) States() (all []hooks.State) {
	if h == nil {
		return nil
	}
	add := func(d *decider) {
		s := hooks.State{Kind: d.name, Failing: d.stats.failing.Load(), Failures: d.stats.failed.Load()}
		if clock.Now()-time.Duration(d.stats.last.Load()) <= sender.Lately {
			s.Took = time.Duration(d.stats.lasted.Load())
		}
		all = append(all, s)
	}
	if h.cfg.hasMessage() {
		add(&h.message)
	}
	if h.cfg.hasJoin() {
		add(&h.join)
	}
	return all
}

// Problems lists what an operator must know. h may be nil.
func (h *Hooks) Problems() (out []string) {
	if h == nil {
		return nil
	}
	for _, d := range []*decider{&h.message, &h.join} {
		lasted := time.Duration(d.stats.lasted.Load())
		switch {
		case clock.Now()-time.Duration(d.stats.last.Load()) > sender.Lately:
		case d.stats.failing.Load():
			out = append(out, fmt.Sprintf("the %s hook fails at node %s, and %s: check the back end. The log of the node has the error",
				d.name, h.cfg.Node(), h.effect(d)))
		case lasted > h.cfg.Timeout/2:
			out = append(out, fmt.Sprintf("the %s hook is slow at node %s: its last decision took %.1f s, and it fails after %v. Check the back end",
				d.name, h.cfg.Node(), lasted.Seconds(), h.cfg.Timeout))
		}
	}
	return out
}
