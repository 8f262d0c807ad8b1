package client

import (
	"context"
	"errors"
	"regexp"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/node/textfile"
)

const (
	renewAhead   = 2 * time.Minute        // before a token expires, or a third of its time if that is less
	renewAtLeast = 100 * time.Millisecond // between two calls of TokenSource
	renewOverdue = 5 * time.Second        // the same once the token should have expired
)

// Renew replaces the token of the open session, and returns when its permissions are in force.
// Without a TokenSource, later logins use the token too. A Client with a TokenSource renews by
// itself, and needs Renew only to apply new permissions at once.
//
// Without a session, or in one that needs no token, Renew returns nil and the token waits for
// the next login. If the node refuses the token, the error wraps a *wire.Error and the former token
// stays in force.
func (c *Client) Renew(ctx context.Context, token string) error {
	if token = textfile.Secret(token); token == "" || len(token) > wire.MaxLoginToken {
		return wire.Errorf(wire.BadToken, "token has %d bytes: want 1 to %d", len(token), wire.MaxLoginToken)
	}
	answer := make(chan error, 1)
	c.mu.Lock()
	if c.ended != nil {
		defer c.mu.Unlock()
		return c.ended
	}
	c.token = token
	s := c.cur
	if s == nil || !s.renews {
		c.mu.Unlock()
		return nil
	}
	c.renewLocked(s, token, func(why *wire.Error) {
		if why == nil {
			answer <- nil
			return
		}
		if c.token == token {
			c.token = s.token
		}
		answer <- why
	})
	c.mu.Unlock()
	return c.answered(ctx, answer)
}

// renewLocked sends a renew frame. done gets the node's refusal, or nil. It runs with Client.mu held.
func (c *Client) renewLocked(s *session, token string, done func(*wire.Error)) {
	c.controlLocked(s, wire.Frame{Type: wire.TypeRenew, Token: token}, func(r *wire.Frame) {
		switch {
		case r == nil: // the next login has a token
		case r.Code != wire.OK:
			done(errorOf(r))
			return
		default:
			s.token, s.tokenEnds = token, c.tokenEnd(r)
			work.Wake(s.renewed)
			if r.Count > 0 { // the permissions have changed: find out which watches they allow
				c.watchAllLocked(s)
			}
		}
		done(nil)
	})
}

// tokenEnd returns the time of Client.now at which the token expires that f tells of.
func (c *Client) tokenEnd(f *wire.Frame) int64 {
	return c.now() + int64(time.Duration(f.TokenMS)*time.Millisecond)
}

// nextToken returns the token for a login or a renewal. TokenSource never runs twice at once.
func (c *Client) nextToken(ctx context.Context) (string, error) {
	if c.cfg.TokenSource == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.token, nil
	}
	select {
	case c.sourcing <- struct{}{}:
		defer func() { <-c.sourcing }()
		token, err := c.cfg.TokenSource(ctx)
		return textfile.Secret(token), err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// sourceEnding ends a login whose TokenSource failed.
func sourceEnding(err error) *ending {
	e := &ending{code: wire.BadToken, text: "asking TokenSource: " + err.Error(), here: true}
	if we, ok := errors.AsType[*wire.Error](err); ok {
		e.code = we.Code
		e.final = we.Code.Class() == wire.Final
	}
	return e
}

// bearerToken has the characters that RFC 6750 allows.
var bearerToken = regexp.MustCompile(`^[\w.~+/=-]+$`)

func mayBeToken(text string) bool { return bearerToken.MatchString(text) }

// maxFailedFetches ends a Client whose source keeps returning nothing, or an error page: its user may have been signed out.
const maxFailedFetches = 15

// isFailedFetch reports whether a login was refused because TokenSource returned something else than
// a token, such as an error page. The node is asked first, because in development mode it accepts any text.
func (c *Client) isFailedFetch(s *session, code wire.Code) bool {
	if c.cfg.TokenSource == nil || s.state != loggingIn || code != wire.BadToken && code != wire.ProtocolError {
		return false
	}
	return !mayBeToken(s.token)
}

// renewIn returns how long to wait before TokenSource is asked, for a token with this time left.
// The waits shrink towards its end, because many sources return their cached token until then.
func renewIn(left time.Duration) time.Duration {
	if left <= 0 {
		return renewOverdue
	}
	return max(left-min(left/3, renewAhead), renewAtLeast)
}

// keepToken renews the session's token from TokenSource until the session ends.
func (s *session) keepToken() {
	for {
		_, left := s.tokenNow()
		select {
		case <-s.ctx.Done():
			return
		case <-s.renewed:
		case <-time.After(renewIn(left)):
			if err := s.renewFromSource(); err != nil && s.ctx.Err() == nil {
				s.c.log.Warn("the token was not renewed; trying again", "err", err)
			}
		}
	}
}

// tokenNow returns the token in force and its time left.
func (s *session) tokenNow() (string, time.Duration) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	return s.token, time.Duration(s.tokenEnds - s.c.now())
}

func (s *session) renewFromSource() error {
	c := s.c
	ctx, cancel := context.WithTimeout(s.ctx, c.cfg.LoginTimeout)
	defer cancel()
	token, err := c.nextToken(ctx)
	if err != nil {
		return err
	}
	if former, left := s.tokenNow(); token == former && left > 0 {
		return nil
	}
	return c.Renew(ctx, token)
}
