package gateway

import (
	"errors"
	"log/slog"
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
func (g *Gateway) believed(token string) bool {
	cfg := &g.cfg
	if !cfg.DevMode || token == "" || cfg.Auth == nil {
		return cfg.DevMode
	}
	_, err := cfg.Auth.Verify(token, "", g.timeOfDay())
	return err != nil && !errors.Is(err, auth.ErrExpired)
}

// verify checks a token for a login or a renewal.
func (l *loginState) verify(token, client string) (auth.Identity, *wire.Error) {
	s := l.s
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

// renew answers a renew frame. After a refusal the former token stays in force.
func (r *reader) renew(f *wire.Frame) {
	s := r.s
	if s.role.program != nil || s.g.cfg.DevMode && s.liveness.isTokenless() {
		s.Result(f.ID, wire.OK, "", "this session needs no token")
		return
	}
	id, why := r.checkRenewal(f.Token)
	if why != nil {
		s.note("renew", "ok", false, "reason", why.Code.String(), "text", why.Text)
		s.Result(f.ID, why.Code, "", why.Text)
		return
	}
	result := wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK}
	s.mu.Lock()
	s.liveness.expireLocked(id.Expires)
	s.liveness.rearmLocked()
	result.TokenMS = s.liveness.tokenMSLocked()
	s.mu.Unlock()
	id.Grants = id.Grants.For(s.client)
	if former := s.grants.Swap(id.Grants); !reflect.DeepEqual(former, id.Grants) {
		result.Count = 1
		s.g.cfg.Backend.Regranted(s)
		if s.carrier != nil {
			s.carrier.withdrawIf(func(k *kind) bool { return !r.mayDeclare(k.prefix) })
		}
	}
	s.note("renew", "ok", true)
	s.answer(result)
}

// checkRenewal returns the content of a session's next token, with the grants of the Backend.
func (r *reader) checkRenewal(token string) (auth.Identity, *wire.Error) {
	s := r.s
	if r.renewals == nil {
		r.renewals = rate.NewLimiter(renewalsPerSecond, renewalBurst)
	}
	if !r.renewals.AllowN(s.g.cfg.clock.Now(), 1) {
		return auth.Identity{}, wire.Errorf(wire.RateLimited, "a session may renew its token %d times per second", renewalsPerSecond)
	}
	id, why := s.loginState.verify(token, s.client.ID)
	if why != nil {
		return id, why
	}
	if id.Client != s.client {
		return id, wire.Errorf(wire.BadToken, "token refused: it is for %q, and this session is %q", id.Client, s.client)
	}
	if s.carrier != nil && !s.g.mayHold(id.Grants) {
		return id, errNoSlotsClaim
	}
	if why := s.g.checkName(&s.identity, id.Grants); why != nil {
		return id, why
	}
	ctx, cancel := s.loginState.untilClosed()
	defer cancel()
	more, err := s.g.cfg.Backend.Permit(ctx, s)
	if err != nil {
		return id, wire.ErrorOf(err, wire.Busy)
	}
	id.Grants = id.Grants.And(more)
	return id, nil
}
