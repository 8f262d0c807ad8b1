package mqtt

import (
	"context"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/telemetry/refusal"
)

// A returning client needs its id, its stored session, and the rows of its subscriptions. The node previews the
// session during the registration, and can then ask for the session and the rows at the same time.

// previewSession must follow the limits on logins, so that a refused client costs no read.
func (c *conn) previewSession() {
	if !c.hello.CleanStart && c.expiry > 0 {
		c.preview = c.server.Store.Preview(c.host.Client())
	}
}

// openSession opens what the store has of the client, and resumes its subscriptions.
func (c *conn) openSession(ctx context.Context, options persist.Options) *wire.Error {
	preview := c.preview
	c.preview = nil
	if !c.node.MetAnother() { // that one may have opened the session since
		options.Preview = preview
	}
	var ahead map[string]*attempt
	var joining sync.WaitGroup
	if expected := preview.Subscriptions(ctx); len(expected) > 0 {
		joining.Go(func() { ahead = c.prepare(expected) })
	}
	session, err := c.server.Store.Open(ctx, c.host.Client(), c.host.Epoch(), options, (*receiver)(c))
	joining.Wait()
	if err != nil {
		return wire.ErrorOf(err, wire.Unavailable)
	}
	c.session = session
	if session == nil || !session.Persistent() {
		return nil
	}
	c.mu.Lock()
	c.persistent = true
	c.mu.Unlock()
	return c.resubscribe(ctx, session.Subscriptions(), ahead)
}

// prepare asks for the permissions and rows of subscriptions that the session probably has. It returns the
// attempts by their filters.
func (c *conn) prepare(expected []mqttmsg.Subscription) map[string]*attempt {
	var attempts []*attempt
	byFilter := make(map[string]*attempt, len(expected))
	for _, s := range expected {
		a := &attempt{sub: &subscription{Subscription: s}, resumed: true, isNew: true}
		if a.mayJoinAhead() {
			attempts = append(attempts, a)
			byFilter[s.Filter] = a
		}
	}
	c.permitAll(attempts)
	c.joinAhead(attempts)
	return byFilter
}

// resubscribe resumes the subscriptions of a persistent session. Those that this login may not have
// end, and those without space are postponed. If one fails for another reason, so does the login.
func (c *conn) resubscribe(ctx context.Context, list []mqttmsg.Subscription, ahead map[string]*attempt) *wire.Error {
	var attempts, unprepared []*attempt
	for _, s := range list {
		a := ahead[s.Text()]
		delete(ahead, s.Text())
		if a == nil {
			a = &attempt{resumed: true}
			unprepared = append(unprepared, a)
		}
		a.sub = &subscription{Subscription: s}
		attempts = append(attempts, a)
	}
	for _, a := range ahead { // the session has lost these since the preview
		c.undoJoinAhead(a)
	}
	c.permitAll(unprepared)
	var forbidden []mqttmsg.Subscription
	for _, a := range attempts {
		switch {
		case a.why == nil:
		case a.why.Code == wire.Forbidden:
			c.report(refusal.Subscription, a.sub.Text(), a.why)
			forbidden = append(forbidden, a.sub.Subscription)
		default:
			return a.why
		}
	}
	c.beginAll(attempts)
	if why := c.forget(forbidden); why != nil {
		return why
	}
	return c.settle(ctx, attempts)
}
