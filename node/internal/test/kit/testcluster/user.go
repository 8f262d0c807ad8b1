package testcluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

// User is a client that records its messages and events.
type User struct {
	*client.Client
	T      testing.TB
	States chan client.State
	Lost   chan client.Result // OnRefused
}

// DialConfig describes a client for TryDial, and returns the User that records its events.
func DialConfig(id string, at ...*node.Node) (client.Config, *User) {
	u := &User{States: make(chan client.State, 1024), Lost: make(chan client.Result, 1024)}
	cfg := client.Config{
		Client: id, BackoffMin: 5 * time.Millisecond, BackoffMax: 50 * time.Millisecond,
		OnState: func(s client.State) {
			select {
			case u.States <- s:
			default: // nobody reads them, and a client that waits could not close
			}
		}, OnRefused: func(r client.Result) { u.Lost <- r },
	}
	for _, n := range at {
		cfg.Addrs = append(cfg.Addrs, n.Addrs().ClientTCP)
	}
	return cfg, u
}

// TryDial logs u in. The client is closed at the end of the test.
func (c *Cluster) TryDial(cfg client.Config, u *User) error {
	ctx, cancel := context.WithTimeout(c.Ctx, wait.Patience)
	defer cancel()
	return c.TryDialIn(ctx, cfg, u)
}

// TryDialIn is TryDial with a context.
func (c *Cluster) TryDialIn(ctx context.Context, cfg client.Config, u *User) error {
	if c.Net != nil && cfg.DialContext == nil {
		cfg.DialContext, cfg.ConcurrentDials = c.DialContext, true
	}
	cl, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	u.Client, u.T = cl, c.T
	c.T.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = cl.Close(ctx)
	})
	return nil
}

// Dial connects id to the first of nodes that accepts the client.
func (c *Cluster) Dial(id string, at ...*node.Node) *User {
	c.T.Helper()
	cfg, u := DialConfig(id, at...)
	if err := c.TryDial(cfg, u); err != nil {
		c.T.Fatalf("login of %s: %v", id, err)
	}
	return u
}

// HangUp closes the client.
func (u *User) HangUp() {
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	_ = u.Close(ctx)
}

// Sends sends one message and checks its outcome.
func (u *User) Sends(to, text string, ack wire.AckMode, want wire.Code, timeout time.Duration) client.Result {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	r, err := u.Send(ctx, to, []byte(text), client.WithAck(ack), client.WithTimeout(min(timeout, wire.MaxTimeout)))
	if r.Code != want {
		u.T.Fatalf("%s to %s with ack %d: %v %s (%v), want %v", text, to, ack, r.Code, r.Text, err, want)
	}
	return r
}

// SendsTo sends one message to an address and checks its outcome.
func (u *User) SendsTo(to client.Address, text string, ack wire.AckMode, want wire.Code, count int) client.Result {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	r, err := u.SendTo(ctx, to, []byte(text), client.WithAck(ack), client.WithTimeout(wire.MaxTimeout))
	if r.Code != want || r.Count != count {
		u.T.Fatalf("%s to %s: %v %s, %d reached (%v), want %v, %d", text, to, r.Code, r.Text, r.Count, err, want, count)
	}
	return r
}

// Stores stores a message.
func (u *User) Stores(to client.Address, text string, opts ...client.SendOption) client.Result {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	r, err := u.SendTo(ctx, to, []byte(text), append(opts, client.Keep(), client.WithTimeout(wire.MaxTimeout))...)
	if err != nil || r.Code != wire.Stored || r.Seq == 0 || r.At == 0 {
		u.T.Fatalf("%s: %+v, %v", text, r, err)
	}
	return r
}

// Receives waits for the next message, whatever its text.
func (u *User) Receives() client.Message {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	m, err := u.Receive(ctx)
	if err != nil {
		u.T.Fatalf("%s: %v", u.ID(), err)
	}
	return m
}

// Hears waits for the next message.
func (u *User) Hears(want string) client.Message {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	m, err := u.Receive(ctx)
	if err != nil {
		u.T.Fatalf("%v waits for %q: %v", u.ID(), want, err)
	}
	if string(m.Payload) != want {
		u.T.Fatalf("%v got %q, want %q", u.ID(), m.Payload, want)
	}
	return m
}

// Joins joins groups.
func (u *User) Joins(groups ...string) {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	for _, g := range groups {
		if err := u.Join(ctx, g); err != nil {
			u.T.Fatalf("%v joins %s: %v", u.ID(), g, err)
		}
	}
}

// Leaves leaves a group.
func (u *User) Leaves(group string) {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	if err := u.Leave(ctx, group); err != nil {
		u.T.Fatalf("%v leaves %s: %v", u.ID(), group, err)
	}
}

// Listen receives, and so acknowledges, all messages until the end of the test.
func (u *User) Listen() {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			_, _ = u.Receive(ctx) // a session may end and begin again
		}
	}()
	u.T.Cleanup(func() {
		cancel()
		<-ended
	})
}

// Sees waits for a state that matches.
func (u *User) Sees(what string, fits func(client.State) bool) client.State {
	u.T.Helper()
	late := time.After(wait.Patience)
	var seen []string
	for {
		select {
		case s := <-u.States:
			if fits(s) {
				return s
			}
			seen = append(seen, s.String())
		case <-late:
			u.T.Fatalf("%v did not see %s, only %s", u.ID(), what, strings.Join(seen, "; "))
		}
	}
}

// ClosedWith is a condition for Sees.
func ClosedWith(code wire.Code) func(client.State) bool {
	return func(s client.State) bool { return s.Kind == client.Closed && s.Code == code }
}

// ConnectedElsewhere is a condition for Sees.
func ConnectedElsewhere(than *node.Node) func(client.State) bool {
	return func(s client.State) bool { return s.Kind == client.Connected && s.Node != than.Name() }
}
