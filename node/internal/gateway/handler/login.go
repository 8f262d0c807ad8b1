package handler

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing/ondemand"
)

// Once the gateway has read a login and identified the client, this file joins the groups that the login names, and
// registers the session as the holder of its id. It also cleans up after the session has closed.

func (c *Clients) Login(ctx context.Context, s *gateway.Session, f *wire.Frame, waiting func(time.Duration)) (wire.Epoch, error) {
	if why := checkNotStoredSender(s); why != nil {
		c.Registrations.Add(why.Code)
		return 0, why
	}
	if ondemand.Syncs(s.Client()) {
		if why := c.Coordinator.CanWake(); why != nil {
			c.Registrations.Add(why.Code)
			return 0, why
		}
	}
	_, program := s.Program()
	if program && ondemand.IsInstance(s.Client()) {
		if why := c.RecordKind(ctx, s.Client()); why != nil {
			c.Registrations.Add(why.Code)
			return 0, why
		}
	}
	if f.HidesSender != 0 {
		s.HideSenders()
	}
	if f.Public != 0 {
		s.MakePublic()
	}
	account := accountOf(s)
	if why := c.Accounts.Enter(s, account); why != nil {
		c.Registrations.Add(why.Code)
		return 0, why
	}
	// The back end may take a while. So conditions that must hold at the registration are checked
	// afterwards.
	grants, err := c.Permit(ctx, s)
	if err != nil {
		c.Registrations.Add(codeOf(err))
		return 0, err
	}
	if grants != nil {
		s.Restrict(grants)
	}
	if f.Keep != 0 && !s.OffersUnread() { // a sync from now begins at the position that the node knows at the login
		c.Coordinator.AwaitFirstConnection(ctx)
	}
	l := c.Present.Load()
	if l == nil || !c.Lease.Holds(clock.Now()) {
		return 0, &wire.Error{Code: wire.NoQuorum, Text: "this node has no lease at the moment and may not take clients"}
	}
	if c.Member.Leaving() { // from here on, Leaving closes the present sessions for the last time
		return 0, &wire.Error{Code: wire.Draining, Text: "this node leaves the cluster"}
	}
	a := &state{account: account, incarnation: l, member: l.Routed.NewMember(s), sender: wire.Sender(s.Client(), s.ID().Instance)}
	a.hasStored = s.ID().Attempt > 1 && c.Router.HasStored(s.Client().ID)
	a.replay = l.Replay.NewClient(a.member, s, f.Resume != 0, s.HandsOver())
	s.UseReplay(a.replay)
	s.CheckReplayWith(a.replay.Forbids)
	s.Attachment = a
	c.Coordinator.Opened(s)
	switch {
	case f.Keep == 0: // otherwise the client asks for stored messages by sync, and gets none before
	case s.OffersUnread():
		a.replay.UseSync(c.Coordinator.ExpectUnread(s, lastingGroups{a.member, c, s}))
	default:
		reader := c.Coordinator.Expect(s, lastingGroups{a.member, c, s})
		a.replay.UseSync(reader)
		s.AnnounceFirstStored(uint64(reader.FirstAfterLogin()))
	}
	if len(f.Groups) > 0 {
		l.Gather() // until the registration
	}
	if err := c.joinAtLogin(ctx, s, a, f.Groups); err != nil {
		c.Registrations.Add(codeOf(err))
		return 0, err
	}
	epoch, met, err := l.HoldContended(ctx, s, f.IfFree != 0, waiting)
	a.metAnother = met
	c.Registrations.Add(codeOf(err))
	if err == nil {
		c.Backends.Connected(s.Client(), s.Epoch())
		a.counted = true
		c.Seen.Count(s.Client(), 1)
	}
	if err == nil && !program && f.Slots|f.Fenced != 0 && s.Grants().Slots() {
		c.HolderConnected(s.Client())
	}
	if err == nil && c.Member.Draining() {
		c.Member.AskToGo(s)
	}
	return epoch, err
}

// joinAtLogin makes a session a member of the groups that its login named. The caller registers the
// session next. The cluster then has agreed to the memberships before it answers the registration.
// A join can fail before or after the welcome, and the client is told either way. An error
// means that the members of a private group cannot be read, so the client has to try again.
func (c *Clients) joinAtLogin(ctx context.Context, s *gateway.Session, a *state, groups []string) error {
	var late []chan struct{} // of joins that may be answered only after the registration
	for _, g := range groups {
		answered := make(chan struct{})
		tell := func(why *wire.Error) {
			// After Left, the client has left by itself, or whoever removed it tells it.
			if why != nil && why.Code != wire.Left && !a.member.Lasting(groupOf(s, g)) {
				s.Left(g, why.Code, why.Text)
			}
			close(answered)
		}
		why := c.Policy.Join(ctx, s, g, func(bool) {
			if !a.member.Join(groupOf(s, g), tell) {
				late = append(late, answered)
			}
		})
		switch {
		case why == nil:
		case why.Code == wire.Unavailable:
			return &wire.Error{Code: wire.Busy, Text: why.Text}
		default:
			tell(why)
		}
	}
	for _, answered := range late {
		select {
		case <-answered:
		case <-ctx.Done():
		}
	}
	return nil
}

func (c *Clients) Closed(s *gateway.Session) {
	c.Accounts.Leave(accountOf(s))
	if a := stateOf(s); a.loggedIn() {
		c.Coordinator.Closed(s)
		a.replay.Closed()
		if a.counted {
			c.Seen.Count(s.Client(), -1)
		}
		if a.watcher != nil {
			a.watcher.End()
		}
		a.incarnation.Release(s)
		c.Backends.Disconnected(s.Client(), s.Epoch(), s.CloseCode())
	}
}

// codeOf is the code an error carries.
func codeOf(err error) wire.Code {
	if err == nil {
		return wire.OK
	}
	return wire.ErrorOf(err, wire.Internal).Code
}
