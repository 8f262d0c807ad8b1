package gateway

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"reflect"
	"time"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// How often one session may renew its token. Each renewal may cost a call of the login webhook.
const (
	renewalsPerSecond = 2
	renewalBurst      = 10
)

func (g *Gateway) timeOfDay() time.Time {
	if g.cfg.Now != nil {
		return g.cfg.Now()
	}
	return g.cfg.clock.Now()
}

// believed reports whether a login is taken at its word. Development mode does that unless the login
// has a token of this cluster, so that an application that asks for tokens works as in production.
func (s *Session) believed(token string) bool {
	cfg := &s.g.cfg
	if !cfg.DevMode || token == "" || cfg.Auth == nil {
		return cfg.DevMode
	}
	_, err := cfg.Auth.Verify(token, "", s.g.timeOfDay())
	return err != nil && !errors.Is(err, auth.ErrExpired)
}

// verify checks a token for a login or a renewal.
func (s *Session) verify(token, client string) (auth.Identity, *wire.Error) {
	if why := s.g.cfg.Backend.ConfirmKeys(); why != nil {
		return auth.Identity{}, why
	}
	id, err := s.g.cfg.Auth.Verify(token, client, s.g.timeOfDay())
	if err == nil {
		return id, nil
	}
	if detail := errors.Unwrap(err); detail != nil { // for operators only
		s.g.summary.Write(slog.LevelInfo, "token", "a login token is refused",
			"client", s.client.String(), "remote", s.RemoteAddr(), "err", err, "detail", detail)
	}
	code := wire.BadToken
	switch {
	case errors.Is(err, auth.ErrExpired):
		code = wire.TokenExpired
	case errors.Is(err, auth.ErrNotYet):
		code = wire.Busy
	}
	return id, wire.Errorf(code, "%v", err)
}

// expireLocked notes when the session's token expires.
func (s *Session) expireLocked(at time.Time) {
	s.tokenEnds = max(1, s.g.now()+min(at.Sub(s.g.timeOfDay()), never))
}

// tokenMSLocked returns the field token_ms, which is 0 only for a session without a token.
func (s *Session) tokenMSLocked() uint32 {
	if s.tokenEnds == 0 {
		return 0
	}
	left := (s.tokenEnds - s.g.now()).Milliseconds()
	return uint32(min(max(left, 1), math.MaxUint32))
}

// renew answers a renew frame. After a refusal the former token stays in force.
func (s *Session) renew(f *wire.Frame) {
	s.mu.Lock()
	tokenless := s.tokenEnds == 0
	s.mu.Unlock()
	if s.role.program != nil || s.g.cfg.DevMode && tokenless {
		s.Result(f.ID, wire.OK, "", "this session needs no token")
		return
	}
	id, why := s.checkRenewal(f.Token)
	if why != nil {
		s.note("renew", "ok", false, "reason", why.Code.String(), "text", why.Text)
		s.Result(f.ID, why.Code, "", why.Text)
		return
	}
	result := wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK}
	s.mu.Lock()
	s.expireLocked(id.Expires)
	s.rearmLocked()
	result.TokenMS = s.tokenMSLocked()
	s.mu.Unlock()
	id.Grants = id.Grants.For(s.client)
	if former := s.grants.Swap(id.Grants); !reflect.DeepEqual(former, id.Grants) {
		result.Count = 1
		s.g.cfg.Backend.Regranted(s)
		if s.carrier != nil {
			s.carrier.withdrawIf(func(k *kind) bool { return !s.mayDeclare(k.prefix) })
		}
	}
	s.note("renew", "ok", true)
	s.answer(result)
}

// checkRenewal returns the content of a session's next token, with the grants of the Backend.
func (s *Session) checkRenewal(token string) (auth.Identity, *wire.Error) {
	if s.renewals == nil {
		s.renewals = rate.NewLimiter(renewalsPerSecond, renewalBurst)
	}
	if !s.renewals.AllowN(s.g.cfg.clock.Now(), 1) {
		return auth.Identity{}, wire.Errorf(wire.RateLimited, "a session may renew its token %d times per second", renewalsPerSecond)
	}
	id, why := s.verify(token, s.client.ID)
	if why != nil {
		return id, why
	}
	if id.Client != s.client {
		return id, wire.Errorf(wire.BadToken, "token refused: it is for %q, and this session is %q", id.Client, s.client)
	}
	if s.carrier != nil && !s.g.mayHold(id.Grants) {
		return id, errNoSlotsClaim
	}
	if why := s.checkName(id.Grants); why != nil {
		return id, why
	}
	ctx, cancel := s.untilClosed()
	defer cancel()
	more, err := s.g.cfg.Backend.Permit(ctx, s)
	if err != nil {
		return id, wire.ErrorOf(err, wire.Busy)
	}
	id.Grants = id.Grants.And(more)
	return id, nil
}

// untilClosed returns a context that ends with the session, or after Config.LoginTimeout.
func (s *Session) untilClosed() (context.Context, func()) {
	timed, stop := context.WithTimeout(context.Background(), s.g.cfg.LoginTimeout)
	ctx, cancel := context.WithCancelCause(timed)
	s.mu.Lock()
	s.cancelLogin = cancel
	closing := s.closing
	s.mu.Unlock()
	if closing {
		cancel(nil)
	}
	return ctx, func() {
		s.mu.Lock()
		s.cancelLogin = nil
		s.mu.Unlock()
		cancel(nil)
		stop()
	}
}
