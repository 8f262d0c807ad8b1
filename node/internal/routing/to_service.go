package routing

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// request is a message to a service, on the sender's node. The nodes with instances get the request
// in turn, until one accepts it. A node refuses if it has no instance, no lease, or only busy
// instances. After all nodes have refused, the next round follows after a pause: see service_waiting.go.
//
// A request that an instance got is never given to another one. If the instance's node ends without
// an answer, the sender is told "unknown".
type request struct {
	charge   *charge
	r        *Router
	sender   Sender
	m        wire.Forward
	began    time.Duration
	deadline time.Duration
	slack    time.Duration // time before the deadline in which no further round begins

	// One goroutine at a time works on a request, so these need no lock.
	at      raftfsm.Holder // has the request
	tried   []wire.NodeID  // in this round
	proven  bool           // a linearizable read proved which nodes have instances
	refusal wire.Code      // the last one
	rounds  int
	pause   time.Duration
}

// services is the state that requests share.
type services struct {
	tasks   atomic.Int64    // requests that wait for the next round
	waiting waitingRequests // those of them that pause
	turn    turns           // of the nodes
	start   turns           // where the search among the instances here starts
}

func serviceOf(m *wire.Forward) wire.Topic {
	return wire.Topic{Tenant: m.Tenant, Kind: wire.TopicService, Name: m.To}
}

func (r *Router) sendToService(s Sender, m *wire.Forward, timeout time.Duration) {
	m.Instance = wire.MulticastSender(m.Instance, wire.ToService, m.To)
	charge, ok := r.inFlight.reserve(m, len(m.Payload))
	if !ok {
		r.tell(s, m.Counter, wire.Outcome{Code: wire.Overloaded, Text: textFull})
		return
	}
	q := &request{
		charge: charge,
		r:      r, sender: s, m: m.Clone(), began: clock.Now(),
		deadline: clock.Now() + timeout, slack: min(timeout/8, 250*time.Millisecond),
	}
	q.attempt()
}

// attempt hands the request to the next node, until one accepts it. It does not block.
func (q *request) attempt() {
	r := q.r
	for {
		left := q.deadline - clock.Now()
		if left <= 0 {
			q.late()
			return
		}
		h, ok := q.next()
		if !ok {
			if code := r.start(&r.services.tasks, q.wait); code != wire.None {
				q.end(0, refusedWith(code))
			}
			return
		}
		q.tried = append(q.tried, h.Node)
		if !r.near(h.Node) { // in the lane to a dead node, a request can only end as unknown
			q.refusal = wire.NotReady
			continue
		}
		f := r.awaitPart(q, &q.m, q.deadline)
		if f == nil {
			q.end(0, wire.Outcome{Code: wire.Overloaded, Text: textFull})
			return
		}
		q.at = h
		r.inFlight.sending(f, h.Node, h.Incarnation)
		m := q.m
		m.Ref, m.Incarnation, m.Epoch = f.ref, h.Incarnation, 0
		m.Ack, m.LeftMS = max(m.Ack, wire.AckOwner), uint32(max(left/time.Millisecond, 1))
		var code wire.Code
		if h.Node == r.Self {
			code = r.receiveRequest(&m, r, nil)
		} else {
			code, _, _, _ = r.hand(&m, &raftfsm.Route{Node: h.Node, Incarnation: h.Incarnation}, nil, nil)
		}
		if code == wire.None || r.inFlight.take(f.ref) == nil {
			return // another goroutine may work on the request by now, or has ended it
		}
		if !forOthers(code) {
			q.end(h.Node, wire.Outcome{Code: code})
			return
		}
		q.refusal = code
	}
}

// forOthers tells whether a refusal leaves the request to other instances.
func forOthers(code wire.Code) bool { return again(code) || code == wire.Overloaded }

// next returns a node that this round has not tried.
func (q *request) next() (h raftfsm.Holder, ok bool) {
	r, service := q.r, serviceOf(&q.m)
	holders := r.holdersOf(service, make([]raftfsm.Holder, 0, 8))
	if len(holders) == 0 {
		return h, false
	}
	first := r.holderAt(service, holders, r.services.turn.next(service, r.membersOf(service, holders)))
	for i := range holders {
		if h = holders[(first+i)%len(holders)]; !slices.Contains(q.tried, h.Node) {
			return h, true
		}
	}
	return h, false
}

// Ended takes the outcome from the node that has the request.
func (q *request) Ended(_ uint64, o wire.Outcome) {
	if forOthers(o.Code) {
		q.refusal = o.Code
		q.attempt()
		return
	}
	if o.Code == wire.Timeout {
		o.Text = "an instance has the request, but did not answer within the time-out"
	}
	q.end(q.at.Node, wire.Outcome{Code: o.Code, Text: o.Text})
}

// late ends a request that no instance took in time.
func (q *request) late() {
	code, text := wire.Unavailable, "no instance of the service could take the request within the time-out"
	if q.refusal == wire.Overloaded {
		code, text = wire.Overloaded, "every instance of the service is busy"
	}
	q.end(0, wire.Outcome{Code: code, Text: text})
}

func (q *request) end(node wire.NodeID, o wire.Outcome) {
	q.r.inFlight.release(q.charge, len(q.m.Payload))
	if q.m.Ack == wire.AckNone && o.Code == wire.Delivered {
		return
	}
	if node != 0 {
		o.Node = q.r.Table.NameOf(node)
	}
	q.r.tell(q.sender, q.m.Counter, o)
}

// wait begins another round after a pause. Before the second round it makes a linearizable read,
// because the table may lack an instance.
func (q *request) wait() {
	r := q.r
	if q.proven && len(q.tried) == 0 {
		q.end(0, wire.Outcome{Code: wire.Offline, Text: "the service has no instance"})
		return
	}
	if q.refusal != wire.None && q.deadline-clock.Now() < q.slack+q.pause {
		q.late()
		return
	}
	if q.pause > 0 {
		r.services.waiting.pause(r.ctx, waitsAs(&q.m), q.pause, q.deadline-clock.Now()-q.slack)
	}
	// The longer a request waits, the longer are its pauses: thousands may wait for one instance.
	pauses := backoff.Policy{First: 5 * time.Millisecond, Max: max(100*time.Millisecond, (clock.Now()-q.began)/4)}
	q.pause = pauses.Pause(q.rounds)
	q.rounds++
	if !q.proven {
		ctx, cancel := context.WithTimeout(r.ctx, q.deadline-clock.Now())
		q.proven = r.Quorum.Refresh(ctx) == nil
		cancel()
	}
	if r.ctx.Err() != nil {
		q.end(0, refusedWith(wire.Unknown))
		return
	}
	q.tried = q.tried[:0]
	q.attempt()
}
