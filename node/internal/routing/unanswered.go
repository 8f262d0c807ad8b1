package routing

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// A program's id cannot answer once it is lost, because the handler that has the request ends with it.
// So the caller's node remembers each request that such an id has taken, until the answer passes. If
// the holder ends first, the node answers with wire.FaultLost, and the caller need not wait out its time. Other
// clients may reconnect and answer then, so their requests are forgotten once they are delivered.

const (
	unansweredEvery = 250 * time.Millisecond // between two looks at the holders
	maxUnanswered   = 256 << 10              // further callers wait for their time-outs

	// takenByProgram is the index in a Status that says delivered, if the recipient of a request is a program.
	takenByProgram = math.MaxUint32
)

type unanswered struct {
	n        atomic.Int64 // len(by)
	mu       sync.Mutex
	by       map[wire.MessageID]awaitedAnswer
	watchers atomic.Int64
	watched  bool // a goroutine runs watchHolders

	instance, counter uint64 // of the node's own answers; owned by that goroutine
}

type awaitedAnswer struct {
	ref      uint64 // of its inFlight, which may have ended
	from     string
	holder   holderAt
	taken    bool
	doubt    bool // a former holder may have had the request
	deadline time.Duration
}

type holderAt struct {
	id       wire.ClientID
	epoch    wire.Epoch
	instance uint64 // of its sessions, or 0 after a start on demand. A guest that changes its node keeps it, and still answers
}

// expectAnswer precedes each attempt to deliver a request, because its answer may overtake its outcome.
func (r *Router) expectAnswer(f *inFlight, at *raftfsm.Route, doubt bool) {
	if _, part := f.sender.(*device); part {
		return
	}
	u := &r.unanswered
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.by) >= maxUnanswered {
		return
	}
	u.by[wire.MessageID{Instance: f.m.Instance, Counter: f.m.Counter}] = awaitedAnswer{
		ref: f.ref, from: f.m.From, holder: holderAt{wire.ClientID{Tenant: f.m.Tenant, ID: f.m.To}, at.Epoch, at.Session.Instance},
		doubt: doubt, deadline: f.deadline,
	}
	u.n.Store(int64(len(u.by)))
	if !u.watched {
		u.watched = r.start(&u.watchers, r.watchHolders) == wire.None
	}
}

// settle keeps a request only if a program has taken it.
func (u *unanswered) settle(id wire.MessageID, taken bool) {
	if u.n.Load() == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if q, open := u.by[id]; open && taken {
		q.taken = true
		u.by[id] = q
		return
	}
	delete(u.by, id)
	u.n.Store(int64(len(u.by)))
}

// pass settles the request that m answers, and returns the answer for its caller. A successor that drops a
// request cannot know whether a former holder has handled it.
func (u *unanswered) pass(m *wire.Forward) *wire.Forward {
	id := wire.MessageID{Instance: m.ReInstance, Counter: m.Re}
	defer u.settle(id, false)
	if m.Fault != wire.FaultDropped {
		return m
	}
	u.mu.Lock()
	doubt := u.by[id].doubt
	u.mu.Unlock()
	if !doubt {
		return m
	}
	lost := *m
	lost.Fault, lost.Payload = wire.FaultLost, []byte(textDoubt)
	return &lost
}

// byHolder returns the requests that programs have taken. If no request is open, the watch must end.
func (u *unanswered) byHolder() (waiting map[holderAt][]wire.MessageID, goesOn bool) {
	waiting = map[holderAt][]wire.MessageID{}
	now := clock.Now()
	u.mu.Lock()
	defer u.mu.Unlock()
	for id, q := range u.by {
		if q.deadline <= now {
			delete(u.by, id)
		} else if q.taken {
			waiting[q.holder] = append(waiting[q.holder], id)
		}
	}
	u.n.Store(int64(len(u.by)))
	u.watched = len(u.by) > 0
	return waiting, u.watched
}

// watchHolders answers one look after it has found a holder ended, so an answer on its way comes first.
func (r *Router) watchHolders() {
	var lost []wire.MessageID
	for clock.Sleep(r.ctx, unansweredEvery) {
		for _, id := range lost {
			r.answerLost(id)
		}
		waiting, goesOn := r.unanswered.byHolder()
		if !goesOn {
			return
		}
		lost = r.withoutHolder(waiting)
	}
}

// withoutHolder returns the requests whose holders have ended. The local table may be behind, so only a
// linearizable read proves that.
func (r *Router) withoutHolder(waiting map[holderAt][]wire.MessageID) (lost []wire.MessageID) {
	holds := func(h holderAt) bool {
		route, found := r.Table.Lookup(h.id)
		return found && (route.Epoch == h.epoch || route.Session.Instance == h.instance)
	}
	refresh := sync.OnceValue(func() error {
		ctx, cancel := context.WithTimeout(r.ctx, time.Second)
		defer cancel()
		return r.Quorum.Refresh(ctx)
	})
	for h, ids := range waiting {
		if !holds(h) && refresh() == nil && !holds(h) {
			lost = append(lost, ids...)
		}
	}
	return lost
}

func (r *Router) answerLost(id wire.MessageID) {
	u := &r.unanswered
	u.mu.Lock()
	q, open := u.by[id]
	delete(u.by, id)
	u.mu.Unlock()
	l := r.Incarnation()
	if !open || l == nil {
		return
	}
	u.counter++
	lost := &wire.Forward{
		Tenant: q.holder.id.Tenant, To: q.from, From: q.holder.id.ID, Instance: u.instance, Counter: u.counter,
		Ack: wire.AckOwner, Re: id.Counter, ReInstance: id.Instance, Fault: wire.FaultLost,
		Payload: []byte("the holder of the id has ended without an answer"),
	}
	if caller := l.Current(wire.ClientID{Tenant: lost.Tenant, ID: lost.To}); !r.takeAnswer(lost) && caller != nil {
		caller.Deliver(lost, r, nil)
	}
}

// receipts takes the outcomes of delivered messages back to their senders' node.
type receipts interface {
	ownership.Receipt
	say(wire.Status)
	// answer sends an answer with a ReRef the same way. It returns false if there is no capacity.
	answer(m *wire.Forward) bool
}

func (r *Router) say(st wire.Status)   { r.answered(r.Self, st) }
func (in *inbound) say(st wire.Status) { in.lane.Say(&st) }

// programReceipts adds takenByProgram.
type programReceipts struct {
	receipts

	behindJobs bool
}

func (p programReceipts) Receipt(to wire.ClientID, ref uint64, code wire.Code) {
	switch {
	case code != wire.Delivered:
		p.receipts.Receipt(to, ref, code)
	case p.behindJobs:
		p.say(wire.Status{Ref: ref, Code: code, Index: takenBehindJobs})
	default:
		p.say(wire.Status{Ref: ref, Code: code, Index: takenByProgram})
	}
}
