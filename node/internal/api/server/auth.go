package server

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/api"
	"imroute/node/internal/base/quota"
)

// caller is the sender of a request. The zero value may do everything: an operator, or any program
// in development mode.
type caller struct {
	key    *api.Key
	secret string // empty: the call needed none
}

// claimant returns whose part of the shared limits the caller uses. All keys of a tenant have the same.
func (c caller) claimant() quota.Claimant {
	switch {
	case c.key != nil && c.key.OneTenant:
		return quota.Claimant{Tenant: c.key.Tenant}
	case c.key != nil && !c.key.Scopes.Has(wire.ScopeAdmin):
		return quota.Claimant{Key: c.key.ID}
	}
	return quota.Claimant{Operator: true}
}

// authenticate returns the caller, or the reason of a refusal.
func (s *Server) authenticate(r *http.Request) (who caller, refused *admin.Error) {
	if s.cfg.DevMode {
		return who, checkLocal(r)
	}
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	token = strings.TrimSpace(token)
	if !strings.EqualFold(scheme, "bearer") || token == "" {
		return who, admin.Errorf(admin.StatusUnauthorized, "no token was given").
			WithHint("send the header Authorization: Bearer TOKEN, with imctl --token-file FILE; " +
				"each node has a token in its data folder, secrets/admin.token")
	}
	ctx, cancel := context.WithTimeout(r.Context(), callTimeout(r, KeyWait))
	defer cancel()
	if err := s.cfg.gate.ConfirmCaller(ctx, token); err != nil {
		return who, asError(err)
	}
	if who, ok := s.lookUp(token); ok {
		return who, nil
	}
	if err := s.cfg.gate.KeyCatchUp(ctx, token); err != nil {
		return who, asError(err)
	}
	if who, ok := s.lookUp(token); ok {
		return who, nil
	}
	if isKey(token) {
		return who, admin.Errorf(admin.StatusUnauthorized, "the API key is not known, was revoked or has expired").WithHint(admin.HintAPIKeys)
	}
	return who, admin.Errorf(admin.StatusUnauthorized, "no member of this cluster has made that token").
		WithHint("each node has one in its data folder, secrets/admin.token: is this another cluster, or was the token replaced?")
}

func isKey(secret string) bool { return strings.HasPrefix(secret, admin.KeyPrefix) }

// lookUp returns the caller that an API key or an admin token stands for.
func (s *Server) lookUp(secret string) (who caller, ok bool) {
	if !isKey(secret) {
		return caller{secret: secret}, s.cfg.gate.CheckToken(secret)
	}
	key, ok := s.cfg.gate.CheckKey(secret)
	return caller{key: &key, secret: secret}, ok
}

// checkLocal refuses requests that a web page may have caused. Development mode has no token, and a
// browser on this machine also reaches loopback.
//
// A foreign page shows in Origin and Sec-Fetch-Site. An attacker's host name that points to this
// machine shows in Host.
func checkLocal(r *http.Request) *admin.Error {
	const hint = "development mode answers programs on this machine only"
	if !auth.Loopback(r.Host) {
		return admin.Errorf(admin.StatusForbidden, "host %q is not a loopback address", r.Host).
			WithHint(hint + ": use 127.0.0.1 or localhost")
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "none" && site != "same-origin" {
		return admin.Errorf(admin.StatusForbidden, "a request from another web page (Sec-Fetch-Site: %s)", site).WithHint(hint)
	}
	if origin := r.Header.Get("Origin"); origin != "" {
		if u, err := url.Parse(origin); err != nil || !strings.EqualFold(u.Host, r.Host) {
			return admin.Errorf(admin.StatusForbidden, "a request from another web page (Origin: %s)", origin).WithHint(hint)
		}
	}
	return nil
}

// anyScope marks routes that every API key may use.
const anyScope wire.Scope = 1 << 31

// may returns the reason if a caller may not use a route with that scope. No scope means admin.
func (c *caller) may(want wire.Scope) *admin.Error {
	if want == 0 {
		want = wire.ScopeAdmin
	}
	if c.key == nil || want == anyScope || c.key.Scopes.Has(want) {
		return nil
	}
	return admin.Errorf(admin.StatusForbidden, "API key %s does not have the scope %q", c.key.ID, want).
		WithHint("it has %s; imctl api key create --scope %s makes one that may", c.key.Scopes, want)
}

// tenant returns the tenant that a request is about. A key of one tenant need not name it.
func (r *request) tenant(asked string) (string, error) {
	k := r.who.key
	switch {
	case k == nil || !k.OneTenant || asked == k.Tenant:
		return asked, nil
	case asked == "":
		return k.Tenant, nil
	}
	return "", admin.Errorf(admin.StatusForbidden, "API key %s is for tenant %q alone, not for %q", k.ID, k.Tenant, asked).
		WithHint("leave the tenant out, or use a key of that tenant")
}

// Errors that end a long call.
var (
	errKeyGone   = admin.Errorf(admin.StatusUnauthorized, "the API key was revoked or has expired").WithHint(admin.HintAPIKeys)
	errTokenGone = admin.Errorf(admin.StatusUnauthorized, "the admin token was replaced, or its node is no longer a member").
			WithHint("each node has one in its data folder, secrets/admin.token")
)

// recheck returns why a caller whose call is running may not continue, or nil.
func (s *Server) recheck(ctx context.Context, who caller) error {
	if who.secret == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, KeyWait)
	defer cancel()
	if err := s.cfg.gate.ConfirmCaller(ctx, who.secret); err != nil {
		return asError(err)
	}
	switch _, ok := s.lookUp(who.secret); {
	case ok:
		return nil
	case who.key != nil:
		return errKeyGone
	}
	return errTokenGone
}

// keyLook is the time between two checks of a stream's key or token.
const keyLook = 250 * time.Millisecond

// whileAllowed runs f, which may take long. When recheck fails, it ends the request's context with
// that error. This also ends a write that waits for a slow reader.
func (s *Server) whileAllowed(r *request, w http.ResponseWriter, f func()) {
	if r.who.secret == "" {
		f()
		return
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	r.Request, r.ctx = r.WithContext(ctx), ctx
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(nil)
	wg.Go(func() {
		look := time.NewTicker(keyLook)
		defer look.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-look.C:
			}
			if err := s.recheck(ctx, r.who); err != nil && ctx.Err() == nil {
				cancel(err)
				s.writeDeadline(w, keyLook)
				return
			}
		}
	})
	f()
}
