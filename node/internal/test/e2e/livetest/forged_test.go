package livetest

import (
	"context"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// Only the recipient of a request can answer it. Another client cannot, even if it knows how the
// requester numbers its messages.
func TestForgedAnswers(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		alice := c.Dial("alice", n1)
		mallory := c.RawLogin(n2, "mallory", wire.NewID(), 1)
		mallory.Want(wire.TypeWelcome)
		alice.Sends("mallory", "hello", wire.AckOwner, wire.Delivered, patience)
		seen := mallory.Want(wire.TypeDeliver) // alice's instance and her present counter

		id := uint64(0)
		forged := func() {
			for _, instance := range []uint64{seen.Instance, wire.MulticastSender(seen.Instance, wire.ToService, "clock")} {
				for re := seen.ID; re < seen.ID+20; re++ {
					id++
					mallory.Write(&wire.Frame{
						Type: wire.TypeSend, To: "alice", ID: id, Ack: wire.AckOwner, Re: re, ReInstance: instance, Payload: []byte("forged"),
					})
					// the forged answer arrives as an ordinary message
					if r := mallory.Want(wire.TypeResult); r.Code != wire.Delivered {
						t.Errorf("mallory's message: %v %s", r.Code, r.Text)
					}
				}
			}
		}
		clock := c.Dial("clock/1", n3)
		clock.Serves("clock", func(context.Context, client.Request) ([]byte, error) {
			forged()
			return []byte("noon"), nil
		})
		if r := alice.MustRequest(client.ToService("clock"), "now?", "noon"); r.From != "clock/1" {
			t.Errorf("%+v", r)
		}

		cfg, bob := testcluster.DialConfig("bob/phone", n3)
		cfg.OnMessage = func(m client.Message) {
			forged()
			m.Reply([]byte("fine"))
		}
		if err := c.TryDial(cfg, bob); err != nil {
			t.Fatal(err)
		}
		if r, err := alice.TryRequest(client.ToClient("bob"), "how are you?", 10*time.Second); err != nil ||
			string(r.Payload) != "fine" || r.From != "bob/phone" {
			t.Errorf("%+v, %v", r, err)
		}
	})
}
