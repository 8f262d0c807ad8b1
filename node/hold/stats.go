package hold

import (
	"sync/atomic"
	"time"

	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// KindStats describes a kind in one instance. The counts begin with its declaration.
type KindStats struct {
	IDs     int // that are open or opening
	Waiting int // messages that these ids have received and not started to handle

	Starts       uint64 // calls of Kind.Open that have succeeded
	FailedStarts uint64
	Panics       uint64        // in Open and in handlers
	Handled      uint64        // calls of Handler.Message that have ended
	HandlerTime  time.Duration // of all those calls
}

// HandlerStats describes all ids of one instance, those of kinds included. The counts begin with its start.
type HandlerStats struct {
	IDs     int // that it holds, without its own ids such as "node:NAME"
	Waiting int // messages that these ids have received and not started to handle

	Handled     uint64        // calls of Handler.Message that have ended
	Refused     uint64        // of those, the ones that refused their message
	Skipped     uint64        // messages that were dropped or returned before their handler started
	Panics      uint64        // in handlers and in Kind.Open
	HandlerTime time.Duration // of all calls of Handler.Message
}

type handlerCounts struct {
	outcomes        handover.Outcomes
	handled, panics atomic.Uint64
	handlerTime     atomic.Int64
}

type kindCounts struct {
	starts, failedStarts, panics, handled atomic.Uint64
	handlerTime                           atomic.Int64
}

func (h *Held) countHandled(took time.Duration) {
	h.program.counts.handled.Add(1)
	h.program.counts.handlerTime.Add(int64(took))
	if h.kind != nil {
		h.kind.counts.handled.Add(1)
		h.kind.counts.handlerTime.Add(int64(took))
	}
}

// Handlers describes the program's ids.
func (p *program) Handlers() HandlerStats {
	c := &p.counts
	s := HandlerStats{
		Handled: c.handled.Load(), Refused: c.outcomes.Refused.Load(), Skipped: c.outcomes.Skipped.Load(), Panics: c.panics.Load(),
		HandlerTime: time.Duration(c.handlerTime.Load()),
	}
	for _, h := range p.heldIf(func(h *Held) bool { return !ondemand.IsInternal(h.name) }) {
		s.IDs++
		s.Waiting += h.link.Waiting()
	}
	return s
}

// Kinds describes the declared kinds, by their patterns.
func (p *program) Kinds() map[string]KindStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[string]KindStats{}
	for _, k := range p.kinds {
		all[k.Pattern] = k.stats()
	}
	return all
}

func (k *kind) stats() KindStats {
	c := &k.counts
	s := KindStats{
		Starts: c.starts.Load(), FailedStarts: c.failedStarts.Load(), Panics: c.panics.Load(),
		Handled: c.handled.Load(), HandlerTime: time.Duration(c.handlerTime.Load()),
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	s.IDs = len(k.held)
	for h := range k.held {
		s.Waiting += h.link.Waiting()
	}
	return s
}
