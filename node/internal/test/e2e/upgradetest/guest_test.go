package upgradetest

import (
	"context"
	"strconv"
	"testing"
	"time"

	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/release"
	"imroute/testdata/kit/wait"
)

// A program may be rebuilt before its cluster is upgraded.
func TestGuestAtANodeOfTheLastRelease(t *testing.T) {
	const secret = "a secret of enough length, for sure"
	old := imctl{&machine{t: t, dir: t.TempDir()}, release.Binary(t, release.Last)}
	n1 := newMember(t, "n1", "--cluster", "rooms", "--secret", secret, "--bootstrap-expect", "1")
	n1.Flags = append(n1.Flags, "--join", n1.Mesh)
	n1.start(old).prints("is ready")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	g, err := guest.Start(ctx, guest.Config{Join: []string{n1.Mesh}, Cluster: "rooms", Secret: secret}, nil)
	check(t, err)
	defer g.Close()

	echo := hold.Handler{Message: func(m client.Message) { m.Reply(m.Payload) }}
	var first *hold.Held
	wait.For(t, "an answer", func() (err error) { // on a busy machine, the guest may lose its lease
		if first, err = g.Hold(ctx, "room", echo); err == nil {
			_, err = g.Request(ctx, client.ToClient("room"), []byte("hello"))
		}
		return err
	})
	wait.For(t, "the second holder", func() error {
		_, err := g.Hold(ctx, "room", echo)
		return err
	})
	same(t, "the first holder has lost the id", first.Context().Err() != nil, true)

	const jobs = 100
	for range jobs {
		_, err := g.Send(ctx, "counter", nil, client.Keep(), client.WithTimeout(time.Minute))
		check(t, err)
	}
	var counter *hold.Held
	var count int
	counting := hold.Handler{
		Sync: &hold.Sync{},
		Load: func(h *hold.Held, state []byte) error {
			counter, count = h, len(state)
			return nil
		},
		Message: func(m client.Message) {
			count++
			_ = counter.Commit(m, make([]byte, count), []byte(strconv.Itoa(count))) // the sender gets the error
		},
	}
	_, err = g.Hold(ctx, "counter", counting)
	check(t, err)
	reply, err := g.Request(ctx, client.ToClient("counter"), nil, client.WithTimeout(time.Minute))
	check(t, err)
	same(t, "the count after the backlog and a request", string(reply.Payload), strconv.Itoa(jobs+1))
}
