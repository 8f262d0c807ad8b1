package hold

import (
	"sync/atomic"
	"time"
)

// KindStats describes a kind in one instance. The counts begin with its declaration.
type KindStats struct {
	IDs     int // that are open or opening
	Waiting int // messages that they have taken and not begun

	Starts       uint64 // calls of Kind.Open that have succeeded
	FailedStarts uint64
	Panics       uint64        // in Open and in handlers
	Handled      uint64        // calls of Handler.Message that have ended
	HandlerTime  time.Duration // of all those calls
}

type kindCounts struct {
	starts, failedStarts, panics, handled atomic.Uint64
	handlerTime                           atomic.Int64
}

// Kinds describes the declared kinds, by their patterns.
func (p *Program) Kinds() map[string]KindStats {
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
