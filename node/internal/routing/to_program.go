package routing

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

// startRecipient follows a linearizable read that found nobody. If the id is of a declared kind, it has a
// program open the id, and fills in at. After an error the queue must look again.
func (q *retryQueue) startRecipient(r *Router, batch []*inFlight, at *quorum.Location) error {
	isCall := func(f *inFlight) bool { return f.m.Re == 0 }
	if r.blocked(&batch[0].m) || !slices.ContainsFunc(batch, isCall) {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.ctx, latest(batch)-clock.Now())
	defer cancel()
	// An answer must not wait for the start, which may be waiting for that answer.
	route, why := r.Starter.Start(ctx, wire.ClientID{Tenant: q.pair.tenant, ID: q.pair.to}, openerOf(batch), q.answers)
	switch {
	case why == nil:
		at.Route, at.Found = route, true
	case why.Code == wire.Offline:
		return nil
	case again(why.Code):
		return why
	}
	for _, f := range batch {
		switch {
		case r.inFlight.inDoubt(f) && (why != nil || f.m.Ack == wire.AckNone):
			r.notFound(f) // ends as unknown
		case why != nil && why.Code == wire.Unavailable && !seesCauses(f.sender):
			r.finish(f.ref, 0, wire.Outcome{Code: why.Code, Text: textNotOpened})
		case why != nil:
			r.finish(f.ref, 0, wire.Outcome{Code: why.Code, Text: why.Text})
		}
	}
	if why != nil {
		return why
	}
	return nil
}

const textNotOpened = "the program that serves this id cannot open it at the moment: try again later"

// seesCauses is true for back ends, whose senders are not Restricted.
func seesCauses(s Sender) bool {
	client, ok := s.(Restricted)
	return !ok || client.SeesCauses()
}

// openerOf returns ondemand.Request.By for the messages of one sender: its user, unless it has the right to name the id.
func openerOf(batch []*inFlight) string {
	if m := &batch[0].m; m.Uninvited && m.Relay != wire.RelayOfFormerHolder {
		return wire.ClientID{ID: m.From}.User()
	}
	return ""
}

// A program that opens or finishes an id refuses messages, while its handlers wait for answers. So an answer
// in a retry queue is also offered ahead of its turn, without an epoch. All other holders refuse that, and get
// it in order.

func isAhead(m *wire.Forward) bool { return m.Epoch == 0 && m.Re != 0 }

// sendAhead offers the answers that wait after other messages, once for each holder. last is the route of the
// queue's last round.
func (q *retryQueue) sendAhead(r *Router, last raftfsm.Route) {
	if !q.hasAnswers.Load() {
		return
	}
	if route, found := r.Table.Lookup(wire.ClientID{Tenant: q.pair.tenant, ID: q.pair.to}); found && route.Epoch > last.Epoch {
		last = route
	}
	if last.Epoch == 0 || !r.near(last.Node) {
		return
	}
	at := quorum.Location{Route: raftfsm.Route{Node: last.Node, Incarnation: last.Incarnation}}
	for _, f := range q.blockedAnswers(last.Epoch) {
		if !r.blocked(&f.m) && r.awaitSender(f.sender, f.incarnation, f.deadline) {
			q.send(r, f, &at, false)
		}
	}
}

func (q *retryQueue) blockedAnswers(epoch wire.Epoch) (answers []*inFlight) {
	q.mu.Lock()
	defer q.mu.Unlock()
	blocked := false
	for _, f := range q.messages {
		blocked = blocked || f.m.Re == 0
		if blocked && f.m.Re != 0 && f.m.Ack == wire.AckOwner && !f.out && f.ahead < epoch {
			f.ahead = epoch
			answers = append(answers, f)
		}
	}
	return answers
}

func (r *Router) deliverAhead(l *Incarnation, m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) (wire.Code, string) {
	h := l.Current(wire.ClientID{Tenant: m.Tenant, ID: m.To})
	if h == nil || !h.HandsOver() {
		return wire.NotOwner, ""
	}
	return h.Deliver(m, to, cork)
}

// pause waits before the next round at the same holder, unless an answer comes.
func (q *retryQueue) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-q.answers:
	}
}
