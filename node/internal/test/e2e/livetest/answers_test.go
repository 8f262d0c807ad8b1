package livetest

import (
	"bytes"
	"io"
	"net/http"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// TestAnswersAfterServing checks an instance whose token restricts its messages. The instance still
// answers its open requests after it changed its limit, and after it stopped serving.
func TestAnswersAfterServing(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		backend := c.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			raw, _ := io.ReadAll(r.Body)
			if !bytes.Contains(raw, []byte(`"user":"clock"`)) {
				_, _ = io.WriteString(w, `{}`)
				return
			}
			_, _ = io.WriteString(w, `{"send":[],"join":["service:clock"]}`)
		}))
		n := c.Found("n1", func(cfg *node.Config) { cfg.Webhook.LoginURL, cfg.Webhook.Secret = backend, testcluster.HookSecret })
		alice := c.Dial("alice", n)
		clock := c.RawLogin(n, "clock", wire.NewID(), 1)
		clock.Want(wire.TypeWelcome)
		counter := uint64(0)
		says := func(f wire.Frame, want wire.Code) {
			t.Helper()
			counter++
			f.ID = counter
			clock.Write(&f)
			if got := clock.Want(wire.TypeResult); got.Code != want || got.ID != counter {
				t.Fatalf("%v: %v %s, want %v", f.Type, got.Code, got.Text, want)
			}
		}
		serve := wire.Frame{Type: wire.TypeJoin, Kind: wire.ToService, To: "clock", Count: 3}
		says(serve, wire.Joined)
		type reply struct {
			client.Reply
			err error
		}
		replies := make(chan reply, 3)
		var asked []*wire.Frame
		for range 3 {
			go func() {
				r, err := alice.TryRequest(client.ToService("clock"), "what time is it", patience)
				replies <- reply{r, err}
			}()
			asked = append(asked, clock.Want(wire.TypeDeliver))
		}
		answer := func(f *wire.Frame) {
			t.Helper()
			says(wire.Frame{Type: wire.TypeSend, To: f.From, Ack: wire.AckOwner, Re: f.ID, ReInstance: f.Instance, Payload: []byte("noon")}, wire.Delivered)
			if r := <-replies; r.err != nil || string(r.Payload) != "noon" {
				t.Errorf("the answer: %q, %v", r.Payload, r.err)
			}
		}
		serve.Count = 2
		says(serve, wire.Joined)
		// The right to answer is no right to store a message.
		says(wire.Frame{Type: wire.TypeSend, To: "alice", Keep: 1, Re: asked[0].ID, ReInstance: asked[0].Instance}, wire.Forbidden)
		answer(asked[0])
		says(wire.Frame{Type: wire.TypeLeave, Kind: wire.ToService, To: "clock"}, wire.Left)
		answer(asked[1])
		says(serve, wire.Joined)
		answer(asked[2])
		says(wire.Frame{
			Type: wire.TypeSend, To: "alice", Ack: wire.AckOwner, Re: asked[2].ID, ReInstance: asked[2].Instance, Payload: []byte("noon"),
		}, wire.Forbidden)
	})
}
