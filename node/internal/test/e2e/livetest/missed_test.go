package livetest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// missed sends a message to many recipients and asks for their acknowledgements. It returns the
// recipients that were not reached.
func missed(u *testcluster.User, to client.Address, text string, timeout time.Duration) client.Result {
	u.T.Helper()
	r, _ := u.SendTo(context.Background(), to, []byte(text), client.WithAck(wire.AckClient), client.WithTimeout(timeout))
	slices.Sort(r.MissedIDs)
	return r
}

// A sender that waits for the acknowledgements of many recipients learns within its time-out who
// gave none. The recipients may be on any node.
func TestMissed(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		alice, bob := c.Dial("alice", n1), c.Dial("bob", n2)
		bob.Joins("lobby")
		alice.Listen()
		bob.Listen()
		mute := map[string]*testcluster.Raw{}
		for i, at := range []*node.Node{n1, n2, n3} {
			id := fmt.Sprintf("mute%d", i+1)
			r := c.RawLogin(at, id, wire.NewID(), 1)
			r.Want(wire.TypeWelcome)
			r.Write(&wire.Frame{Type: wire.TypeJoin, To: "lobby", ID: 1})
			r.Want(wire.TypeResult)
			mute[id] = r
		}
		const timeout = 2 * time.Second
		three := []string{"mute1", "mute2", "mute3"}
		// Nodes send their counts 100 ms before the time-out. A busy machine can be later, so each case
		// is repeated until it succeeds.
		check := func(what string, to client.Address, code wire.Code, count int, names ...string) {
			t.Helper()
			c.Until(what, func() error {
				r := missed(alice, to, "who is there", timeout)
				if r.Code != code || r.Count != count || r.Missed != 3 || !slices.Equal(r.MissedIDs, names) || r.RTT > 3*timeout {
					return fmt.Errorf("%v %s after %v, %d reached, %d missed %v, want %v, %d, 3 missed %v",
						r.Code, r.Text, r.RTT, r.Count, r.Missed, r.MissedIDs, code, count, names)
				}
				return nil
			})
		}
		check("others", client.ToOthers(), wire.Delivered, 1, three...)
		check("a sender outside the group learns no names", client.ToGroup("lobby"), wire.Delivered, 1)
		alice.Joins("lobby")
		check("a group", client.ToGroup("lobby"), wire.Delivered, 2, three...)
		check("nobody acknowledges", client.ToPrefix("mute"), wire.Timeout, 0, three...)
		c.Until("the API", func() error {
			res, err := n3.Parts().SendMessage(c.Ctx, api.Message{
				Kind: wire.ToPrefix, To: wire.ClientID{ID: "mute"}, ID: wire.MessageID{Instance: wire.NewID(), Counter: 1},
				Ack: wire.AckClient, Timeout: timeout,
			}, false, nil)
			if slices.Sort(res.MissedIDs); err != nil || res.Missed != 3 || !slices.Equal(res.MissedIDs, three) {
				return fmt.Errorf("%+v, %w", res, err)
			}
			return nil
		})

		t.Log("when all recipients have answered or left, the outcome comes at once")
		outcome := make(chan client.Result, 1)
		go func() { outcome <- missed(alice, client.ToGroup("lobby"), "good bye", wire.MaxTimeout) }()
		for _, m := range mute {
			for string(m.Want(wire.TypeDeliver).Payload) != "good bye" {
			}
			_ = m.Conn.Close()
		}
		r := <-outcome
		if r.Code != wire.Delivered || r.Count != 2 || r.Missed != 3 || !slices.Equal(r.MissedIDs, three) || r.RTT > patience/2 {
			t.Errorf("closed: %+v", r)
		}
	})
}

// The outcome also names devices of a user that did not acknowledge.
func TestMissedDevice(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, _ := c.Three(testcluster.KeepLease)
		alice, phone := c.Dial("alice", n1), c.Dial("eve/phone", n1)
		phone.Listen()
		c.RawLogin(n2, "eve/web", wire.NewID(), 1).Want(wire.TypeWelcome)
		c.Until("the device is named", func() error { // a busy machine can be late, as in TestMissed
			r := missed(alice, client.ToUser("eve"), "who is there", 2*time.Second)
			if r.Code != wire.Delivered || r.Count != 1 || r.Missed != 1 || !slices.Equal(r.MissedIDs, []string{"eve/web"}) {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
	})
}
