package gatewaytest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/livecheck"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
)

// Live and stored messages flow to clients, programs' ids and a holder's slots, directly and through groups. Meanwhile connections break, ids
// are taken over in quick succession, links become slow, and a node drains. The ledger follows every message.
func TestEveryMessageOnceAndInOrder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		w := newMovingWorld(s, seed.Of(t))
		sending, stop := context.WithCancel(s.Ctx)
		var senders sync.WaitGroup
		for i := range 3 {
			from, random := s.dialAt(0, client.Config{Client: fmt.Sprint("sender-", i)}), rand.New(rand.NewPCG(w.random.Uint64(), 0))
			senders.Go(func() { w.keepSending(sending, i, from, random) })
		}
		defer senders.Wait()
		defer stop()
		events := []func(){w.breakConnection, w.takeOver, w.takeOver, w.takeOverSlot, w.slowDownLink}
		for range 30 {
			events[w.random.IntN(len(events))]()
			time.Sleep(w.upTo(500 * time.Millisecond))
		}
		w.drain()
		stop()
		senders.Wait()
		for end := time.Now().Add(10 * time.Second); w.check() != nil && time.Now().Before(end); {
			time.Sleep(time.Second) // a check reads the whole ledger, so it must be rare
		}
		s.Must(w.check())
		if stored, delivered := w.count(wire.Stored), w.count(wire.Delivered); min(stored, delivered) < len(w.sent)/3 {
			t.Errorf("of %d messages, only %d were stored and %d delivered", len(w.sent), stored, delivered)
		}
	})
}

// movingWorld has a recipient of each kind. All have joined "room", and are persistent members of "club". The senders
// are at the first node, and the second one drains.
type movingWorld struct {
	*site
	ledger
	random *rand.Rand

	lines   []*livecheck.Line // of the clients with resume
	ids     []*movingID
	holders []hold.IDs
	slot    *recipient
}

type movingID struct {
	*recipient
	handler node.Handler
}

func newMovingWorld(s *site, seed uint64) *movingWorld {
	w := &movingWorld{site: s, random: rand.New(rand.NewPCG(seed, 2))}
	w.holders = []hold.IDs{s.nodes[0], s.nodes[1], s.nodes[2], s.guestAt(s.nodes[2])}
	for _, syncs := range []bool{false, true} {
		w.addClient(fmt.Sprint("client-sync-", syncs), syncs, true)
		w.addClient(fmt.Sprint("client-without-resume-sync-", syncs), syncs, false)
		w.addID(fmt.Sprint("id-sync-", syncs), syncs, "room", "club")
		w.addID(fmt.Sprint("id-without-groups-sync-", syncs), syncs)
	}
	w.slot = w.addRecipient("slot", false, "room", "club")
	w.Must(w.Admin.AddMember(w.Ctx, "club", wire.ClientID{ID: w.slot.id}))
	w.moveSlotTo(w.nodes[1])
	time.Sleep(time.Second) // for the clients' first tickets
	return w
}

func (w *movingWorld) upTo(d time.Duration) time.Duration {
	return time.Duration(w.random.Int64N(int64(d)))
}

func (s *site) dialAt(at int, cfg client.Config) *client.Client {
	s.T.Helper()
	if cfg.Addrs = []string{s.nodes[at].Addrs().ClientTCP}; cfg.DialContext == nil {
		cfg.DialContext = s.DialContext
	}
	c, err := client.Dial(s.Ctx, cfg)
	s.Must(err)
	s.T.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.Close(ctx) // its connection may be broken
	})
	return c
}

func (w *movingWorld) addClient(id string, syncs, resumes bool) {
	r, line := w.addRecipient(id, syncs, "room", "club"), &livecheck.Line{Dial: w.DialContext}
	w.Must(w.Admin.AddMember(w.Ctx, "club", wire.ClientID{ID: id}))
	cfg := client.Config{
		Client: id, Groups: []string{"room", "club"}, DisableResume: !resumes, BackoffMax: 200 * time.Millisecond,
		DialContext: line.DialContext, OnMessage: r.receive, OnResume: r.resumed,
	}
	if syncs {
		cfg.Sync, cfg.Groups = &client.Sync{}, []string{"room"}
	}
	if resumes {
		w.lines = append(w.lines, line)
	}
	w.dialAt(1, cfg)
}

func (w *movingWorld) addID(id string, syncs bool, groups ...string) {
	r := w.addRecipient(id, syncs, groups...)
	handler := node.Handler{Groups: groups, Message: func(m node.Message) {
		time.Sleep(time.Millisecond) // so that a move finds messages in the inbox
		r.receive(m)
	}}
	if len(groups) > 0 {
		w.Must(w.Admin.AddMember(w.Ctx, "club", wire.ClientID{ID: id}))
	}
	if syncs {
		handler.Sync = &node.Sync{}
	}
	w.ids = append(w.ids, &movingID{r, handler})
	w.hold(w.nodes[1], id, handler)
}

// keepSending sends runs of messages to one address, in which live ones follow stored ones at once.
func (w *movingWorld) keepSending(ctx context.Context, sender int, from *client.Client, random *rand.Rand) {
	for ctx.Err() == nil {
		r := w.recipients[random.IntN(len(w.recipients))]
		to := r.addresses[random.IntN(len(r.addresses))]
		for range 4 {
			stored := random.IntN(2) == 0
			payload, done := w.send(flow{sender, to, stored})
			if stored {
				result, _ := from.SendTo(w.Ctx, to, payload, client.Keep(), storeTimeout)
				done(result)
			} else if _, err := from.SendToAsync(to, payload, wire.AckOwner, 5*time.Second, done); err != nil {
				done(client.Result{Code: wire.Unavailable})
			}
		}
		time.Sleep(time.Duration(random.Int64N(int64(100 * time.Millisecond))))
	}
}

// breakConnection also loses what the node has last written.
func (w *movingWorld) breakConnection() {
	line := w.lines[w.random.IntN(len(w.lines))]
	line.Deafen()
	time.Sleep(w.upTo(300 * time.Millisecond))
	line.Cut()
	time.Sleep(w.upTo(time.Second))
	line.Restore()
}

func (w *movingWorld) takeOver() {
	id := w.ids[w.random.IntN(len(w.ids))]
	for range 1 + w.random.IntN(4) {
		w.hold(w.holders[w.random.IntN(len(w.holders))], id.id, id.handler)
		time.Sleep(w.upTo(10 * time.Millisecond))
	}
}

func (w *movingWorld) takeOverSlot() {
	for range 1 + w.random.IntN(4) {
		w.moveSlotTo(w.nodes[w.random.IntN(len(w.nodes))])
		time.Sleep(w.upTo(10 * time.Millisecond))
	}
}

func (w *movingWorld) moveSlotTo(n *node.Node) {
	w.holdSlot(n, w.slot.id, []string{"room", "club"}, w.slot.receive)
}

// slowDownLink lets one node lag behind the others, in its live messages or its stored ones.
func (w *movingWorld) slowDownLink() {
	from := w.random.IntN(len(w.nodes))
	to := (from + 1 + w.random.IntN(len(w.nodes)-1)) % len(w.nodes)
	w.Net.Heal()
	w.Net.Set(w.Host(w.nodes[from].Name()), w.Host(w.nodes[to].Name()), simnet.Path{Delay: w.upTo(80 * time.Millisecond)})
}

// drain returns when every id has moved from the second node to the third.
func (w *movingWorld) drain() {
	w.moveSlotTo(w.nodes[2]) // its holder does not follow a drain
	errs := make([]error, len(w.ids))
	var standbys sync.WaitGroup
	for i, id := range w.ids {
		w.hold(w.nodes[1], id.id, id.handler)
		standbys.Go(func() { _, errs[i] = w.nodes[2].HoldWhenFree(w.Ctx, id.id, id.handler) })
	}
	draining, cancel := context.WithTimeout(w.Ctx, 20*time.Second)
	defer cancel()
	w.nodes[1].StepDown(draining)
	standbys.Wait()
	w.Must(errs...)
}
