package gateway

import (
	"cmp"
	"context"
	"log/slog"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/telemetry/trace"
)

// This file reports refusals and the ends of sessions to operators: see package refusal.

// Refusals returns where the gateway records what it refuses.
func (g *Gateway) Refusals() refusal.Recorder { return g.refusals }

// HidesRefusal reports whether the client's protocol cannot tell it that a message was refused.
func (s *Session) HidesRefusal(ack wire.AckMode) bool {
	p := s.Protocol()
	return p != nil && p.HidesRefusal(ack)
}

// noteClaim names a client that is refused before the node knows who it is. Operators look for it under
// the id and the tenant in its login, which is f, or in its token.
func (l *loginState) noteClaim(f *wire.Frame) {
	if claimed := l.s.proto.claimed(f); claimed != l.s.client && claimed.Validate() == nil {
		l.s.client = claimed
	}
}

// claimedBy returns whom a login names, in its fields or in its token, which may not be valid.
func (g *Gateway) claimedBy(login *wire.Frame) wire.ClientID {
	named := g.namedBy(login.Token)
	return wire.ClientID{Tenant: cmp.Or(login.Tenant, named.Tenant), ID: cmp.Or(login.Client, named.ID)}
}

// namedBy returns whom a token names, even if it is not valid. One that the node ignores names nobody.
func (g *Gateway) namedBy(token string) wire.ClientID {
	if token == "" || g.believed(token) {
		return wire.ClientID{}
	}
	return g.cfg.Auth.Claimed(token)
}

// isRoutineForPrograms reports whether a code ends the ids or the logins of a program that works as it should.
func isRoutineForPrograms(code wire.Code) bool {
	return code == wire.Replaced || code == wire.AlreadyOnline || code == wire.Draining || code == wire.ShuttingDown
}

// noteEnd reports a refused login, or the end of a session that was open.
func (s *Session) noteEnd() {
	s.mu.Lock()
	why, was := &wire.Error{Code: s.code, Text: s.text}, s.phase
	if why.Code == wire.Bye {
		why.Text = cmp.Or(s.move.told().reason, why.Text)
	}
	s.mu.Unlock()
	e := refusal.Of(s, refusal.Session, "", why)
	e.Routine = s.role.program != nil && isRoutineForPrograms(why.Code)
	e.Holder, _ = s.SlotHolder()
	e.Lasted = s.g.now() - s.since
	switch {
	case was == open:
		s.g.st.Closes.Add(why.Code)
		s.g.st.sessions.Add(-1)
	case was == carrying:
		return // each slot reports its own end
	case s.client.ID == "" && why.Code == wire.ConnectionLost:
		return // a probe or a scan: no client named itself
	default:
		e.What = refusal.Login
		s.g.st.Logins.Add(why.Code)
	}
	s.g.refusals.Report(e)
}

// noteResult reports the result of a frame if it is a refusal. A protocol reports its own, because it
// knows what the frame stood for.
func (s *Session) noteResult(what refusal.What, o *wire.Outcome) {
	if !refusal.Is(o.Code) || s.Protocol() != nil {
		return
	}
	e := refusal.Of(s, what, "", &wire.Error{Code: o.Code, Text: o.Text})
	e.Traced = what == refusal.Message // by the router
	s.g.refusals.Report(e)
}

// noteRemoval reports that the client is not, or no longer, in a group or service that it has asked for.
func (s *Session) noteRemoval(from string, code wire.Code, text string) {
	s.g.refusals.Report(refusal.Of(s, refusal.Subscription, from, &wire.Error{Code: code, Text: text}))
}

// refuse answers a frame that the node never sees, and reports that.
func (r *reader) refuse(f *wire.Frame, result wire.Frame) {
	what := refusal.Request
	if f.Type == wire.TypeSend {
		what = refusal.Message
	}
	r.s.g.refusals.Report(refusal.Of(r.s, what, f.To, &wire.Error{Code: result.Code, Text: result.Text}))
	result.Type, result.ID, result.Text = wire.TypeResult, f.ID, clip(result.Text)
	r.s.answer(result)
}

// refuseConnection reports a connection to the HTTP port that becomes no session.
func (g *Gateway) refuseConnection(remote string, code wire.Code, text string) {
	g.refusals.Report(refusal.Event{What: refusal.Connection, Remote: remote, Code: code, Text: text})
}

// noteLogin records a login that has succeeded.
func (s *Session) noteLogin(epoch wire.Epoch) {
	s.g.st.Logins.Add(wire.OK)
	if steps := s.g.cfg.Trace; steps.Follows(s.client.Tenant, s.client.ID, "", "") {
		step := trace.Step{Event: admin.TraceLogin, Tenant: s.client.Tenant, Client: s.client.ID, Epoch: epoch, Text: s.RemoteAddr()}
		step.Holder, _ = s.SlotHolder()
		steps.Add(step)
	}
	s.note("login", "ok", true)
}

// note logs what usually happens to a session. That is a detail: thousands of clients may come and go.
func (s *Session) note(event string, more ...any) {
	if !s.g.log.Enabled(context.Background(), slog.LevelDebug) {
		return
	}
	s.g.log.Debug("session "+event, append([]any{
		"client", s.client.String(), "session", s.id.String(), "epoch", uint64(s.Epoch()),
		"remote", s.RemoteAddr(), "transport", s.Transport(),
	}, more...)...)
}
