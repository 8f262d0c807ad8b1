package node

import (
	"context"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/gateway"
	"imroute/node/internal/hook"
	"imroute/node/internal/transports"
	"imroute/node/member"
	"imroute/node/presence"
	"imroute/node/route"
	"imroute/raftfsm"
)

// clients is the node as its gateway sees it.
type clients struct{ n *Node }

// defaultTimeout applies to a message whose sender sets no time-out.
const defaultTimeout = 5 * time.Second

func (c clients) Login(ctx context.Context, s *gateway.Session, f *wire.Frame, waiting func(time.Duration)) (wire.Epoch, error) {
	// The back end may take a while. So conditions that must hold at the registration are checked
	// afterwards.
	grants, err := c.Permit(ctx, s)
	if err != nil {
		c.n.metrics.registrations.Add(codeOf(err))
		return 0, err
	}
	if grants != nil {
		s.Restrict(grants)
	}
	l := c.n.present.Load()
	if l == nil || !c.n.lease.Holds(clock.Now()) {
		return 0, &wire.Error{Code: wire.NoQuorum, Text: "this node has no lease at the moment and may not take clients"}
	}
	if c.n.member.Leaving() { // from here on, Leaving closes the present sessions for the last time
		return 0, &wire.Error{Code: wire.Draining, Text: "this node leaves the cluster"}
	}
	a := &attached{life: l, member: l.routed.NewMember(s), sender: wire.Sender(s.Client(), s.ID().Instance)}
	s.Attachment = a
	c.n.keep.Opened(s)
	if f.Keep != 0 { // the client asks for stored messages by sync, and gets none before
		c.n.keep.Expect(s, lastingGroups{a.member, c.n, s})
	}
	refused, err := c.joinAtLogin(ctx, s, a, f.Groups)
	if err != nil {
		c.n.metrics.registrations.Add(codeOf(err))
		return 0, err
	}
	epoch, err := l.Hold(ctx, s, f.IfFree != 0, waiting)
	c.n.metrics.registrations.Add(codeOf(err))
	if err == nil {
		refused()
		c.n.backends.Connected(s.Client(), s.Epoch())
	}
	if err == nil && c.n.member.Draining() {
		// the session was admitted before the drain began, so it gets the same notice as the others
		s.Goaway(wire.Draining, member.DrainGrace)
	}
	return epoch, err
}

func (c clients) Closed(s *gateway.Session) {
	if a, ok := s.Attachment.(*attached); ok {
		a.member.End()
		c.n.keep.Closed(s)
		if a.watcher != nil {
			a.watcher.End()
		}
		a.life.Release(s)
		c.n.backends.Disconnected(s.Client(), s.Epoch(), s.CloseCode())
	}
}

// attached is the state that the node keeps with a session.
type attached struct {
	life   *life
	order  route.Order
	sender uint64        // the instance in the session's messages
	m      *wire.Forward // reused for each message; nil until the first

	member  *route.Member
	watcher *presence.Watcher // nil until the client watches another client
	queue   *hook.Queue       // nil until a frame waits for a hook
}

func (c clients) Send(s *gateway.Session, f *wire.Frame) {
	// Login made the attachment, and Send is called only after Login
	a := s.Attachment.(*attached)
	if a.m == nil {
		a.m = new(wire.Forward)
	}
	// Only the session's read goroutine uses a.m. The router keeps no reference to it.
	*a.m = wire.Forward{
		Tenant: s.Client().Tenant, To: f.To, From: s.Client().ID, Instance: a.sender, Counter: f.ID, Ack: f.Ack, Payload: f.Payload, Kind: f.Kind,
		Re: f.Re, ReInstance: f.ReInstance, Fault: f.Fault, Trace: f.Trace, Props: f.Props,
	}
	c.send(s, a, f)
	*a.m = wire.Forward{} // frees the memory that it shared with f
}

// send sends a.m, which is the message in f.
func (c clients) send(s *gateway.Session, a *attached, f *wire.Frame) {
	now := clock.Now()
	left, in := wire.TimeLeft(f.TimeoutMS, int64(now/time.Millisecond))
	if !in { // it waited in the network, or in this node while that stood still
		c.n.router.Refuse(s, a.m, wire.Errorf(wire.Timeout, "the message arrived after its time-out"))
		return
	}
	timeout := min(time.Duration(left)*time.Millisecond, route.MaxTimeout)
	if timeout == 0 {
		timeout = defaultTimeout
	}
	deadline := now + timeout
	if !c.owns(a, now) {
		if timeout = c.awaitLease(s, a, timeout); timeout <= 0 {
			c.n.router.Refuse(s, a.m, errNoLease)
			return
		}
	}
	answers := f.Re != 0 && f.Keep == 0 && f.Kind == wire.ToClient && a.member.Answered(wire.MessageID{Instance: f.ReInstance, Counter: f.Re}, f.To)
	if (f.Kind != wire.ToClient || s.Grants() != nil) && !answers { // an instance may always answer
		if why := c.n.rules().Send(s.Grants(), f.Kind, f.To); why != nil {
			c.n.router.Refuse(s, a.m, why)
			return
		}
	}
	if f.Kind == wire.ToGroup {
		if why := c.maySendToGroup(s, a, f.To, deadline); why != nil {
			c.n.router.Refuse(s, a.m, why)
			return
		}
	}
	for _, ref := range f.Refs { // otherwise a client could forward to itself what it may not read
		if ref.Kind == wire.ToGroup && !(lastingGroups{s: s}).MayRead(ref.To) {
			c.n.router.Refuse(s, a.m, wire.Errorf(wire.Forbidden, "this client may not read group %q", ref.To))
			return
		}
	}
	if f.Keep != 0 {
		c.n.keep.Send(c.n.router.Follow(s, a.m, true), a.m, storedID(s, a.sender, f), f.Refs, timeout)
		return
	}
	var from route.Sender = s
	switch {
	case f.Kind == wire.ToGroup && !a.member.Has(groupOf(s, f.To)):
		from = outsider{s}
	case f.Kind == wire.ToService:
		a.m.Instance = s.ID().Instance // see wire.CastSender
	}
	c.n.router.Send(from, &a.order, a.m, timeout)
}

// storedID returns the id of a message with keep. sender is the instance in the session's messages.
func storedID(s *gateway.Session, sender uint64, f *wire.Frame) wire.MessageID {
	if key := f.Instance; key != 0 && key != s.ID().Instance && key != sender {
		return wire.MessageID{Instance: wire.Sender(s.Client(), key), Counter: 1}
	}
	return wire.MessageID{Instance: sender, Counter: f.ID}
}

func (c clients) Watch(s *gateway.Session, f *wire.Frame) { c.watcher(s).Watch(f) }

// watcher returns the session's watcher. Only the session's read goroutine may call it.
func (c clients) watcher(s *gateway.Session) *presence.Watcher {
	a := s.Attachment.(*attached)
	if a.watcher == nil {
		a.watcher = c.n.presence.NewWatcher(s, func(kind wire.Kind, id, list string) *wire.Error {
			return c.n.rules().Watch(s.Grants(), kind, id, list)
		})
	}
	return a.watcher
}

func (c clients) LeaseLeft() time.Duration { return c.n.lease.Left(clock.Now()) }

func (c clients) NodeName() string { return c.n.name }

// Alternatives returns the other nodes that take clients. The order is random, so that these nodes
// share the load.
func (c clients) Alternatives(transport string) (addrs []string) {
	for _, node := range c.n.fsm.Nodes() {
		if node.ID == c.n.id || node.State != raftfsm.Up {
			continue
		}
		if addr := transports.Addr(node.Addrs, transport); addr != "" {
			addrs = append(addrs, addr)
		}
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs
}
