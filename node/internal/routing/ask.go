package routing

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// A back end that asks over HTTP has no session, so the table cannot tell where its answer must go, and the name that
// the recipient sees may belong to a client elsewhere. The request's id takes the place of a route. Its counter names
// the node at which the caller waits, and its instance is random. An answer repeats both, so any node can forward it
// without having seen the request, also if the recipient has reconnected meanwhile.
//
// Such an answer never reaches a session. It is sent once and without a receipt: the lane delivers it as long as the
// caller's node runs, and nobody waits for it after that.

// askMark is the highest bit of such a counter. JavaScript's numbers hold it, and the ids of other HTTP calls are higher.
const askMark = 1 << 51

func askCounter(node wire.NodeID) uint64 { return askMark | uint64(node)%askMark }

func isAskCounter(counter uint64) bool { return counter/askMark == 1 }

// Answer is the end of a request of Ask. Its Code is OK if the recipient has answered, perhaps with a fault.
type Answer struct {
	wire.Outcome
	ID      wire.MessageID // of the request, as its recipient sees it
	From    string         // the client that has answered
	Fault   uint32
	Payload []byte
}

// asks has the callers that wait at this node. The zero value is ready.
type asks struct {
	members atomic.Pointer[[]wire.NodeID] // as the table last listed them

	mu         sync.Mutex
	byInstance map[uint64]*asker
}

// asker is one caller. The first answer or failure ends its request.
type asker struct {
	tenant, to string
	kind       wire.Kind
	end        chan Answer // capacity 1
	handedOver atomic.Bool
	behindJobs atomic.Bool
}

// Ended takes the outcome of the request, which the answer may have overtaken.
func (a *asker) Ended(_ uint64, o wire.Outcome) {
	if o.Code == wire.Delivered {
		a.behindJobs.Store(o.Text == handover.TextBehindJobs)
		a.handedOver.Store(true)
	} else {
		a.finish(Answer{Outcome: o})
	}
}

func (a *asker) finish(end Answer) {
	select {
	case a.end <- end:
	default:
	}
}

// mayAnswer reports whether the request went to the sender of m.
func (a *asker) mayAnswer(m *wire.Forward) bool {
	return m.Tenant == a.tenant && (a.kind == wire.ToService || m.From == a.to || wire.ClientID{ID: m.From}.User() == a.to)
}

// answerGrace is the most by which a caller's time-out outlasts the deadline that the recipient learns.
const answerGrace = 250 * time.Millisecond

// Ask sends a request of a caller without a session to a client or a service, and waits for the answer. It gives m
// its id. If ctx ends first, the request is cancelled.
func (r *Router) Ask(ctx context.Context, m *wire.Forward, timeout time.Duration) Answer {
	m.Instance, m.Counter, m.Ack = wire.NewID(), askCounter(r.Self), wire.AckOwner
	id := wire.MessageID{Instance: wire.MulticastSender(m.Instance, m.Kind, m.To), Counter: m.Counter}
	a := &asker{tenant: m.Tenant, to: m.To, kind: m.Kind, end: make(chan Answer, 1)}
	r.asks.add(id.Instance, a)
	defer r.asks.remove(id.Instance)

	overdue := time.NewTimer(timeout)
	defer overdue.Stop()
	r.OrderAfterStored(m)
	r.Send(a, nil, m, timeout-min(timeout/8, answerGrace)) // so that the outcome arrives in time
	var end Answer
	select {
	case end = <-a.end:
	case <-overdue.C:
		end.Code, end.Text = wire.Timeout, "it is not known whether the request arrived"
		if a.handedOver.Load() {
			end.Text = "the request was handed over, but not answered within the time-out"
		}
		if a.behindJobs.Load() {
			end.Text += "; " + handover.TextBehindJobs
		}
	case <-ctx.Done():
		end.Outcome = cancelled
		r.cancelAsk(a, m.From, id, timeout)
	case <-r.ctx.Done():
		end.Code, end.Text = wire.Unknown, textStopping
	}
	end.ID = id
	return end
}

// cancelAsk keeps a holder from beginning a request. A service has no backlog from which one could be removed.
func (r *Router) cancelAsk(a *asker, from string, id wire.MessageID, timeout time.Duration) {
	if a.kind == wire.ToClient {
		r.Send(a, nil, &wire.Forward{
			Tenant: a.tenant, To: a.to, From: from, Instance: id.Instance, Counter: id.Counter + 1, Ack: wire.AckOwner,
			Re: id.Counter, ReInstance: id.Instance, Fault: wire.FaultCancelled,
		}, timeout)
	}
}

func (t *asks) add(instance uint64, a *asker) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byInstance == nil {
		t.byInstance = map[uint64]*asker{}
	}
	t.byInstance[instance] = a
}

func (t *asks) remove(instance uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byInstance, instance)
}

func (t *asks) find(instance uint64) *asker {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byInstance[instance]
}

// answerAsk reports whether m answers a request of Ask at any node. It has then sent m there, and told s.
func (r *Router) answerAsk(s Sender, m *wire.Forward) bool {
	if !isAskCounter(m.Re) || m.IsCancellation() {
		return false
	}
	code := wire.None
	if !r.takeAnswer(m) {
		node, found := r.askingNode(m.Re)
		if !found { // a sender has chosen such a counter for an ordinary message
			return false
		}
		plain := wire.Forward{
			Tenant: m.Tenant, To: m.To, From: m.From, Instance: m.Instance, Counter: m.Counter,
			Re: m.Re, ReInstance: m.ReInstance, Fault: m.Fault, Payload: m.Payload, Trace: m.Trace, Traced: m.Traced,
		}
		code, _, _ = r.sendToNode(node, wire.ClientID{Tenant: m.Tenant, ID: m.From}, &plain, nil)
	}
	switch {
	case code == wire.NotOwner:
		r.tell(s, m.Counter, wire.Outcome{Code: wire.Offline, Text: "the caller's node has ended"})
	case code != wire.None:
		r.tell(s, m.Counter, wire.Outcome{Code: code})
	case m.Ack != wire.AckNone:
		r.tell(s, m.Counter, wire.Outcome{Code: wire.OK}) // not Delivered, because nobody confirms it
	}
	return true
}

// askingNode returns the member that a counter names.
func (r *Router) askingNode(counter uint64) (wire.NodeID, bool) {
	named := func(node wire.NodeID) bool { return askCounter(node) == counter }
	members := r.asks.members.Load()
	if members == nil || !slices.ContainsFunc(*members, named) {
		members = new([]wire.NodeID)
		for _, n := range r.Table.Nodes() {
			*members = append(*members, n.ID)
		}
		r.asks.members.Store(members)
	}
	if i := slices.IndexFunc(*members, named); i >= 0 {
		return (*members)[i], true
	}
	return 0, false
}

// takeAnswer reports whether m answers a request of Ask at this node. It has then given m to the caller, unless that
// has left or has asked somebody else.
func (r *Router) takeAnswer(m *wire.Forward) bool {
	if m.Re != askCounter(r.Self) || m.Kind != wire.ToClient || m.IsCancellation() {
		return false
	}
	m = r.unanswered.pass(m)
	if a := r.asks.find(m.ReInstance); a != nil && a.mayAnswer(m) {
		if a.kind == wire.ToService {
			r.services.waiting.answered(askersOf(a.to))
		}
		a.finish(Answer{
			Outcome: wire.Outcome{Code: wire.OK}, From: strings.Clone(m.From), Fault: m.Fault, Payload: slices.Clone(m.Payload),
		})
	}
	return true
}

// askersOf is the instance under which all requests of Ask wait for a busy service.
func askersOf(service string) uint64 { return wire.MulticastSender(0, wire.ToService, service) }

// waitsAs returns the instance under which a request waits for a busy service: see service_waiting.go.
func waitsAs(m *wire.Forward) uint64 {
	if isAskCounter(m.Counter) {
		return askersOf(m.To)
	}
	return m.Instance
}
