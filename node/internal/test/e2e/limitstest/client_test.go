package limitstest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
)

var clientTrials = map[string]trial{
	"bytes of a `traceparent`":                       tryTraceparent,
	"bytes of a login token":                         tryToken,
	"devices of a user":                              tryDevices,
	"groups of a session":                            tryGroups,
	"persistent groups of a user":                    tryPersistentGroups,
	"ids that a session watches":                     tryWatches,
	"requests that a service instance takes at once": tryConcurrency,
	"unread messages that are counted":               tryUnread,
	"streams of a guest":                             tryGuest,
}

// dial connects a client until the test ends.
func (r *rig) dial(ctx context.Context, t *testing.T, id string) (*client.Client, error) {
	c, err := client.Dial(ctx, client.Config{Addrs: []string{r.Addrs().ClientTCP}, Client: id})
	if err == nil {
		t.Cleanup(func() { _ = c.Close(t.Context()) }) // the context has ended, so this waits for no node
	}
	return c, err
}

func (r *rig) connect(t *testing.T, id string) *client.Client {
	t.Helper()
	c, err := r.dial(t.Context(), t, id)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// exchange speaks JSON without the SDK, whose own checks would hide those of the node. It logs in
// with further fields, sends frames, and fails unless an answer contains want.
func (r *rig) exchange(ctx context.Context, fields, want string, frames ...string) error {
	conn, _, err := websocket.Dial(ctx, "ws://"+r.Addrs().ClientWS+"/v1/ws", &websocket.DialOptions{Subprotocols: []string{"imroute.v1.json"}})
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	login := fmt.Sprintf(`{"type":"login","client":"raw%d","instance":"1","attempt":"1","version":1%s}`, len(fields+want)+len(frames), fields)
	for _, frame := range append([]string{login}, frames...) {
		_ = conn.Write(ctx, websocket.MessageText, []byte(frame)) // the node may refuse before the frame's end
	}
	for {
		_, answer, err := conn.Read(ctx)
		switch {
		case err != nil:
			return err
		case strings.Contains(string(answer), want):
			return nil
		case strings.Contains(string(answer), `"code"`):
			return errors.New(string(answer))
		}
	}
}

func tryToken(t *testing.T, r *rig) {
	size(t, r.stated[0], func(ctx context.Context, n int) error {
		return r.exchange(ctx, `,"token":`+text(n), `"welcome"`)
	})
}

func tryTraceparent(t *testing.T, r *rig) {
	const start = "01-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-" // a later version may be longer
	c := r.connect(t, "traced")
	size(t, r.stated[0], func(ctx context.Context, n int) error {
		trace := start + strings.Repeat("a", n-len(start))
		if _, err := c.Send(ctx, "traced", nil, client.WithTrace(trace)); err != nil {
			t.Fatal(err)
		}
		m, err := c.Receive(ctx)
		if err == nil && m.Trace != trace {
			err = fmt.Errorf("the message has the trace context %q", m.Trace)
		}
		return err
	})
}

func tryDevices(t *testing.T, r *rig) {
	count(t, r.stated[0], func(ctx context.Context, i int) error {
		_, err := r.dial(ctx, t, "eve/"+name(i))
		return err
	})
}

func tryGroups(t *testing.T, r *rig) {
	size(t, r.stated[1], func(ctx context.Context, n int) error {
		return r.exchange(ctx, `,"groups":`+list(n), `"welcome"`)
	})
	c := r.connect(t, "joiner")
	count(t, r.stated[0], func(ctx context.Context, i int) error { return c.Join(ctx, name(i)) })
}

func tryPersistentGroups(t *testing.T, r *rig) {
	count(t, r.stated[0], func(ctx context.Context, i int) error {
		return r.call(ctx, "PUT /v1/groups/"+name(i)+"/members/bob", "", nil)
	})
}

func tryWatches(t *testing.T, r *rig) {
	size(t, r.stated[1], func(ctx context.Context, n int) error {
		return r.exchange(ctx, "", `"ok"`, `{"type":"watch","id":"1","ids":`+list(n)+`}`)
	})
	c := r.connect(t, "watcher")
	count(t, r.stated[0], func(_ context.Context, i int) error {
		first := make(chan error, 2)
		go func() {
			first <- c.Watch(t.Context(), []string{name(i)}, func(client.Presence) { first <- nil })
		}()
		select {
		case err := <-first:
			return err
		case <-time.After(patience):
			return context.DeadlineExceeded
		}
	})
}

func tryConcurrency(t *testing.T, r *rig) {
	c := r.connect(t, "instance")
	nothing := func(context.Context, client.Request) ([]byte, error) { return nil, nil }
	size(t, r.stated[0], func(ctx context.Context, n int) error {
		_, err := c.Serve(ctx, name(n), nothing, client.WithConcurrency(n))
		return err
	})
}

func tryUnread(t *testing.T, r *rig) {
	limit, c := r.stated[0], r.connect(t, "talker")
	sent := 0
	for _, messages := range []int{limit - 1, 3 * limit} {
		fill(t, messages-sent, func(ctx context.Context, _ int) error {
			_, err := c.Send(ctx, "reader", nil, client.Keep(), client.WithTimeout(time.Minute))
			return err
		})
		sent = messages
		var got admin.ConversationList
		if err := r.call(t.Context(), "GET /v1/users/reader/conversations", "", &got); err != nil {
			t.Fatal(err)
		}
		if len(got.Conversations) != 1 || int(got.Conversations[0].Unread) != min(messages, limit) {
			t.Errorf("after %d messages: %+v", messages, got)
		}
	}
}

// tryGuest: a guest has a few streams more than stated, which its own calls need.
func tryGuest(t *testing.T, r *rig) {
	const secret, spare = "a secret of enough length, for sure", 24
	r.ownNode(t, func(cfg *node.Config) {
		cfg.Discover = node.Discover{Mode: "off", Cluster: "limits", Secret: secret}
	})
	g, err := guest.Start(t.Context(), guest.Config{Join: []string{r.Addrs().Mesh}, Cluster: "limits", Secret: secret}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	if _, err := r.Hold(t.Context(), "callee", hold.Handler{Stream: func(ctx context.Context, _ net.Conn) { <-ctx.Done() }}); err != nil {
		t.Fatal(err)
	}
	dial := attempt(func(ctx context.Context, _ int) error {
		_, err := g.Dial(ctx, "callee")
		return err
	})
	limit := r.stated[0]
	fill(t, limit, dial)
	for next := limit; next <= limit+spare && dial.run(t, next) == nil; {
		next++
	}
	dial.refused(t, 2*limit)
}
