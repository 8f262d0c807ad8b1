package membertest

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway/handler"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// slowFence is a holder whose fence opens when the test says so, like the lease of a dead node.
type slowFence struct {
	ownership.Holder
	fenced chan struct{}
}

func (*slowFence) Client() wire.ClientID { return wire.ClientID{ID: "bob"} }

func (*slowFence) ID() wire.SessionID { return wire.SessionID{Instance: 1, Attempt: 1} }

func (*slowFence) Relay() uint64         { return 0 }
func (*slowFence) LacksInstanceID() bool { return false }

func (*slowFence) Role() wire.Role { return wire.OfAnybody }

func (*slowFence) InBackground() bool { return false }

func (*slowFence) HandsOver() bool { return false }

func (*slowFence) Abandoned() bool { return false }

func (*slowFence) Open(wire.Epoch) {}

func (*slowFence) Close(wire.Code, string) {}

func (h *slowFence) Fenced() <-chan struct{} { return h.fenced }

// TestDeadLoginTakesNoID: a client dies while its login waits for the former owner, and starts
// again. The id is registered once, for the living one.
func TestDeadLoginTakesNoID(t *testing.T) {
	tier.Long(t, "waits for attempts to fence a holder")
	c := testcluster.Parallel(t) // only a socket tells that its peer has gone before all is read
	n1 := c.Found("n1", testcluster.KeepLease)
	cfg := c.Joining("n2", n1)
	testcluster.KeepLease(&cfg)
	n2 := c.StartNode(cfg)
	former, life := &slowFence{fenced: make(chan struct{})}, n1.Parts().Owner.Current()
	if _, err := life.Hold(c.Ctx, former, false, nil); err != nil {
		t.Fatal(err)
	}
	for i := range uint64(2) {
		dead := c.RawLogin(n2, "bob", 10+i, 1)
		if i == 1 && runtime.GOOS == "linux" { // the end of the connection follows a frame that waits
			dead.Write(&wire.Frame{Type: wire.TypePing})
		}
		dead.Want(wire.TypeWaiting)
		_ = dead.Conn.Close()
	}
	living := c.RawLogin(n2, "bob", 2, 1)
	living.Want(wire.TypeWaiting)
	close(former.fenced)
	life.Release(former)
	epoch := living.Want(wire.TypeWelcome).Epoch
	c.Until("the dead logins have ended", func() error {
		if n2.Parts().Gateway.Stats().Connections.Load() > 1 {
			return errors.New("some are left")
		}
		if n2.Parts().Gateway.Stats().Logins.Read()[wire.OK] == 0 { // a login is counted after its welcome
			return errors.New("the living one is not counted yet")
		}
		return nil
	})
	if n := n2.Parts().Gateway.Stats().Logins.Read()[wire.OK]; n != 1 {
		t.Errorf("%d logins took the id", n)
	}
	if r := c.Route(n1, "bob"); !r.Found || r.Epoch != epoch {
		t.Errorf("route %+v, want epoch %d", r, epoch)
	}
}

// TestNoSendingWithoutLease: a node whose lease has run out forwards nothing. After a pause, the
// sender may have a successor by now.
func TestNoSendingWithoutLease(t *testing.T) {
	tier.CI(t, "waits for a cluster to lose its majority")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(testcluster.KeepLease)
		bob := c.RawLogin(n1, "bob", 1, 1)
		bob.Want(wire.TypeWelcome)
		alice := c.RawLogin(n1, "alice", 2, 1)
		alice.Want(wire.TypeWelcome)
		c.Stop(n3)
		c.Stop(n2)
		alone(c, n1)

		n1.Parts().Lease.Drop()
		alice.Write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: 1, TimeoutMS: 60_000})
		alice.Write(&wire.Frame{Type: wire.TypeMark, To: "bob", ID: 2, Seq: 1})
		for range 2 {
			if f := alice.Want(wire.TypeResult); f.Code != wire.Unavailable || f.Text != handler.ErrNoLease.Text {
				t.Errorf("without a lease: %+v", f)
			}
		}

		t.Log("a short gap only delays a message")
		n1.Parts().Lease.Extend(clock.Now())
		alice.Write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: 3, TimeoutMS: 60_000})
		c.Until("the message is read", func() error {
			if n1.Parts().Gateway.Stats().MessagesIn.Load() < 2 {
				return errors.New("not yet")
			}
			return nil
		})
		n1.Parts().Lease.Extend(clock.Now() + time.Hour)
		if f := bob.Want(wire.TypeDeliver); f.ID != 3 {
			t.Errorf("bob got message %d", f.ID)
		}
	})
}

func (*slowFence) LoginAge() (time.Duration, bool) { return 0, false }
func (*slowFence) LoginWait() time.Duration        { return time.Hour }
func (*slowFence) Wanted(time.Duration)            {}
func (*slowFence) HandOver(context.Context)        {}
