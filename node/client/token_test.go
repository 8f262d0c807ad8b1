package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// greet accepts the next login with more fields in the welcome.
func (nd *fakeNode) greet(f wire.Frame) *fakeConn {
	nd.t.Helper()
	fc := nd.accept()
	fc.login = fc.want(wire.TypeLogin)
	f.Type, f.Revision, f.IdleMS, f.MaxPayload = wire.TypeWelcome, wire.NodeRevision, 30000, 1000
	fc.send(f)
	return fc
}

// TestTokenIsRenewedInTime: the source first returns its cached token, and then fails.
func TestTokenIsRenewedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		cfg := n.config("a:1")
		answers := []string{"first", "first", "", "second", "third"}
		cfg.TokenSource = func(context.Context) (token string, err error) {
			if token, answers = answers[0], answers[1:]; token == "" {
				err = errors.New("the issuer is away")
			}
			return token, err
		}
		var fc *fakeConn
		c := open(t, cfg, func() { fc = n.nodes["a:1"].greet(wire.Frame{Epoch: 1, TokenMS: 60_000}) })
		for _, want := range []string{"second", "third"} {
			began := time.Now()
			f := fc.want(wire.TypeRenew)
			if after := time.Since(began); f.Token != want || after < 30*time.Second || after >= time.Minute {
				t.Errorf("%q after %v, want %q shortly before a minute", f.Token, after, want)
			}
			fc.send(wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK, TokenMS: 60_000})
		}
		shut(t, c)
		if d := n.dialed(); len(d) != 1 {
			t.Errorf("dialed %v", d)
		}
	})
}

func TestRenew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		cfg := n.config("a:1")
		cfg.Token = "first"
		var fc *fakeConn
		c := open(t, cfg, func() { fc = n.nodes["a:1"].welcome(1) })
		if err := c.Renew(t.Context(), "second"); err != nil { // an older node must not get the frame
			t.Fatal(err)
		}
		fc.kick(wire.Frame{Code: wire.TokenExpired})
		fc.wantGone()

		fc = n.nodes["a:1"].accept()
		if login := fc.want(wire.TypeLogin); login.Token != "second" {
			t.Errorf("logged in with %q", login.Token)
		}
		if err := c.Renew(t.Context(), "third"); err != nil { // during the login
			t.Fatal(err)
		}
		fc.send(wire.Frame{Type: wire.TypeWelcome, Revision: wire.NodeRevision, Epoch: 2, TokenMS: 60_000})
		fc.send(wire.Frame{Type: wire.TypeResult, ID: fc.want(wire.TypeRenew).ID, Code: wire.OK, TokenMS: 60_000})

		go func() { fc.result(fc.want(wire.TypeRenew).ID, wire.BadToken) }()
		wantCode(t, c.Renew(t.Context(), "wrong"), wire.BadToken)
		fc.conn.Close()
		if got := n.nodes["a:1"].welcome(3).login.Token; got != "third" {
			t.Errorf("logged in with %q", got)
		}
		shut(t, c)
	})
}
