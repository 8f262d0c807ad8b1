package mqtt

import (
	"context"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/telemetry/refusal"
)

// Subscriptions pass each step together: permissions, store, routing table, retained messages.

// clusterTimeout limits each wait for the cluster. It allows for the failure of a node.
const clusterTimeout = 15 * time.Second

// attempt is a subscription that is being made.
type attempt struct {
	asked    packet.Subscription // in a SUBSCRIBE
	sub      *subscription
	isNew    bool             // the connection has no subscription that it replaces
	resumed  bool             // the client has it from an earlier connection, and cannot be told of a failure
	retained bool             // it gets the retained messages
	answer   chan *wire.Error // has capacity 1; nil: it was refused before it began
	why      *wire.Error
}

// answerSubscribes carries out SUBSCRIBE packets, and answers them in their order.
func (c *conn) answerSubscribes(run []change) *wire.Error {
	c.pause()
	defer c.unpause()
	var attempts []*attempt
	for _, next := range run {
		for _, asked := range next.subscribe.Subscriptions {
			attempts = append(attempts, c.newAttempt(asked, next.subscribe.SubscriptionID))
		}
	}
	for left := attempts; len(left) > 0; {
		n := c.planRound(left)
		if why := c.subscribe(left[:n]); why != nil {
			return why
		}
		left = left[n:]
	}
	if why := c.settle(context.Background(), attempts); why != nil {
		return why
	}
	if why := c.sendRetained(attempts); why != nil {
		return why
	}
	for _, next := range run {
		n := len(next.subscribe.Subscriptions)
		c.sendSuback(next.subscribe.PacketID, attempts[:n])
		attempts = attempts[n:]
	}
	return nil
}

func (c *conn) sendSuback(packetID uint16, attempts []*attempt) {
	suback := &packet.Suback{PacketID: packetID, Reasons: make([]packet.Reason, len(attempts))}
	for i, a := range attempts {
		suback.Reasons[i] = packet.Reason(a.sub.QoS)
		if a.why != nil {
			c.report(refusal.Subscription, a.sub.Text(), a.why)
			suback.Reasons[i] = a.reason()
			suback.ReasonString = c.problem(a.why.Text)
		}
	}
	c.reply(suback, &suback.ReasonString)
}

// fatal returns the error of an attempt if it ends the connection.
func (a *attempt) fatal() *wire.Error {
	if a.why == nil {
		return nil
	}
	if _, final := finalReason(a.why.Code); final && (!a.resumed || a.why.Code == wire.Forbidden) {
		return nil
	}
	return wire.Errorf(a.why.Code, "a subscription has failed: %s", a.why.Text)
}

// errRefusedFilter is no matter of the client's permissions, so it has a reason code of its own.
var errRefusedFilter = wire.Errorf(wire.Forbidden, "this server lets no client subscribe to this filter")

// reason returns the code for an attempt that is refused.
func (a *attempt) reason() packet.Reason {
	if a.why == errRefusedFilter {
		return packet.UnspecifiedError
	}
	reason, _ := finalReason(a.why.Code)
	return reason
}

func (c *conn) newAttempt(asked packet.Subscription, id uint32) *attempt {
	share, text := filter.Split(asked.Filter)
	if c.bridge { // or its messages would circle, and lose their retain flag
		asked.NoLocal, asked.RetainAsPublished = share == "", true
	}
	return &attempt{asked: asked, sub: &subscription{
		Filter: text, Share: share, QoS: asked.QoS, NoLocal: asked.NoLocal, RetainAsPublished: asked.RetainAsPublished, ID: id,
	}}
}

// maxRound limits the subscriptions that begin together.
const maxRound = 1000

var errTooMany = wire.Errorf(wire.Refused, "a session may have %d subscriptions, with %d MiB of filters",
	maxSubscriptions, maxSubscriptionBytes>>20)

// planRound compares the first attempts with the connection's subscriptions, and returns their number. It stops
// before one that depends on the outcome of an earlier one.
func (c *conn) planRound(attempts []*attempt) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := make(map[string]bool, min(len(attempts), 64))
	added, bytes := 0, 0
	for i, a := range attempts {
		text := a.asked.Filter
		former := c.subs.get(text)
		a.isNew = former == nil
		a.sub.continues = !a.isNew && former.QoS > 0 && !c.persistent // a persistent session has them in its queue
		a.sub.needsDeletions = !a.isNew || c.persistent || c.out.newest != 0
		fits := !a.isNew || c.subs.hasCapacity(added+1, bytes+len(text))
		switch {
		case i == maxRound, seen[text], !fits && added > 0:
			return i
		case !fits:
			a.why = errTooMany
		case a.isNew:
			added, bytes = added+1, bytes+len(text)
		}
		seen[text] = true
		wanted := a.asked.RetainHandling == packet.SendRetained || a.asked.RetainHandling == packet.SendRetainedIfNew && a.isNew
		a.retained = wanted && a.sub.Share == "" && !isReserved(a.sub.Filter)
		if a.retained && a.isNew {
			a.sub.retainedAt = notReadYet
		}
	}
	return len(attempts)
}

// subscribe begins the subscriptions of a round. An error ends the connection.
func (c *conn) subscribe(round []*attempt) *wire.Error {
	c.permitAll(round)
	if c.persistent && firstFatal(round) == nil {
		c.joinAhead(round)
		c.store(round)
		defer c.setStoring(nil)
	}
	if why := firstFatal(round); why != nil {
		return why
	}
	c.beginAll(round)
	return nil
}

func firstFatal(attempts []*attempt) *wire.Error {
	for _, a := range attempts {
		if why := a.fatal(); why != nil {
			return why
		}
	}
	return nil
}

// store adds the permitted subscriptions to the persistent session. It leaves them in subscriptions.storing.
func (c *conn) store(round []*attempt) {
	permitted := slices.DeleteFunc(slices.Clone(round), func(a *attempt) bool { return a.why != nil })
	subs, filters := make([]*persist.Subscribing, len(permitted)), make([]string, len(permitted))
	for i, a := range permitted {
		subs[i] = &persist.Subscribing{Subscription: a.sub.Subscription, Retained: a.retained}
		filters[i] = a.sub.Filter
	}
	c.setStoring(filters)
	c.session.SubscribeAll(fencedContext{context.Background(), c.host.Fenced()}, subs)
	for i, a := range permitted {
		a.sub.unqueued, a.why = subs[i].Unqueued, subs[i].Why
		if a.why != nil {
			c.undoJoinAhead(a)
		}
	}
}

// mayJoinAhead reports whether the subscription's row can be entered and left again without an effect. The
// row of a share would attract messages that other members could take.
func (a *attempt) mayJoinAhead() bool {
	return a.isNew && a.sub.Share == "" && !isReserved(a.sub.Filter)
}

// joinAhead asks for rows of the table while the store still decides. The client gets none of their messages
// before begin.
func (c *conn) joinAhead(attempts []*attempt) {
	if len(attempts) > 1 {
		c.node.Gather()
		defer c.node.Flush()
	}
	for _, a := range attempts {
		if a.why == nil && a.mayJoinAhead() {
			c.node.Subscribe(a.sub.Filter, a.sub.QoS > 0, a.expectAnswer())
		}
	}
}

func (c *conn) undoJoinAhead(a *attempt) {
	if a.answer != nil {
		a.answer = nil
		c.node.Unsubscribe(a.sub.Filter)
	}
}

// expectAnswer returns the function that ends the wait in settle.
func (a *attempt) expectAnswer() func(*wire.Error) {
	answer := make(chan *wire.Error, 1)
	a.answer = answer
	return func(why *wire.Error) { answer <- why }
}

// inStore carries out a call of the store, until its time-out or the end of the session.
func (c *conn) inStore(call func(context.Context) error) *wire.Error {
	ctx, cancel := context.WithTimeout(fencedContext{context.Background(), c.host.Fenced()}, clusterTimeout)
	defer cancel()
	if err := call(ctx); err != nil {
		return wire.ErrorOf(err, wire.Unavailable)
	}
	return nil
}

// fencedContext ends with a session.
type fencedContext struct {
	context.Context
	fenced <-chan struct{}
}

func (c fencedContext) Done() <-chan struct{} { return c.fenced }

func (c fencedContext) Err() error {
	select {
	case <-c.fenced:
		return context.Canceled
	default:
		return nil
	}
}

// beginAll begins the attempts that are not refused.
func (c *conn) beginAll(attempts []*attempt) {
	if len(attempts) > 1 {
		c.node.Gather()
		defer c.node.Flush()
	}
	for _, a := range attempts {
		if a.why == nil {
			c.begin(a)
		}
	}
}

// begin makes the cluster send the messages of a subscription here.
func (c *conn) begin(a *attempt) {
	sub := a.sub
	a.resumed = c.postponed.forget(sub.Text()) || a.resumed // a client that returns may repeat its subscriptions
	c.mu.Lock()
	before := c.subs.count()
	c.subs.put(sub)
	c.meter.Subscribed(c.subs.count() - before)
	c.mu.Unlock()
	c.watchShare(sub)
	if a.answer != nil { // see joinAhead
		return
	}
	answered := a.expectAnswer()
	if id, ok := strings.CutPrefix(sub.Filter, presencePrefix); ok {
		c.watch(id, answered)
		select { // only a few watches may wait at once
		case why := <-a.answer:
			answered(why)
		case <-c.host.Fenced():
		}
	} else if isReserved(sub.Filter) {
		answered(nil) // direct messages come anyway
	} else {
		c.node.Subscribe(sub.Text(), c.persistent && sub.QoS > 0, answered)
	}
}

// settle waits for the answers to attempts, and takes back those that are refused.
func (c *conn) settle(ctx context.Context, attempts []*attempt) *wire.Error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	var refused []mqttmsg.Subscription
	for _, a := range attempts {
		if a.answer == nil {
			continue
		}
		select {
		case a.why = <-a.answer:
		case <-ctx.Done():
			return wire.Errorf(wire.Unavailable, "the cluster has not agreed to a subscription in time")
		case <-c.host.Fenced():
			return errEnded
		}
		if a.why == nil {
			c.reportSys(a.sub, a.retained)
			continue
		}
		if a.resumed && lacksCapacity(a.why) && !isReserved(a.sub.Filter) {
			c.report(refusal.Subscription, a.sub.Text(), a.why)
			c.postpone(a.sub)
			a.why = nil
			continue
		}
		if why := a.fatal(); why != nil {
			return why
		}
		if a.resumed { // no SUBACK follows
			c.report(refusal.Subscription, a.sub.Text(), a.why)
		}
		if c.unsubscribe(a.sub.Text()) != nil {
			refused = append(refused, a.sub.Subscription)
		}
	}
	c.mu.Lock()
	c.out.horizon.subscribed()
	c.mu.Unlock()
	return c.forget(refused)
}
