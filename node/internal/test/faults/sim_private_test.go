package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

// privateRooms is the part of a simulation about private groups. Each room begins as an open group
// with a host, a member and an outsider, who all talk. Then it becomes private, and then the member
// is removed. Nobody is let in again, so each exclusion is final.
type privateRooms struct {
	w *Workload

	mu       sync.Mutex
	excluded map[string]time.Duration // by user: when the call returned. Each user has one room
	receipts []receipt
}

// receipt is a message of a room that a device got.
type receipt struct {
	from, to string // users
	sent     time.Duration
}

// checkPrivate finds messages that were sent after their sender or recipient had been excluded.
func checkPrivate(excluded map[string]time.Duration, receipts []receipt) (wrong []string) {
	for _, r := range receipts {
		for _, user := range []string{r.from, r.to} {
			if at, is := excluded[user]; is && r.sent > at {
				wrong = append(wrong, fmt.Sprintf("%s got a message that %s sent at %v, but %s was excluded at %v", r.to, r.from, r.sent, user, at))
			}
		}
	}
	return wrong
}

func TestCheckPrivateNotices(t *testing.T) {
	excluded := map[string]time.Duration{"eve": 10}
	for r, want := range map[receipt]int{
		{"host", "eve", 9}: 0, {"eve", "host", 10}: 0, {"host", "bob", 11}: 0, {"host", "eve", 11}: 1, {"eve", "host", 11}: 1,
	} {
		if got := checkPrivate(excluded, []receipt{r}); len(got) != want {
			t.Errorf("%+v: %q", r, got)
		}
	}
}

// usePrivateRooms runs one room after the other, until the workload ends.
func usePrivateRooms(w *Workload) *privateRooms {
	p := &privateRooms{w: w, excluded: map[string]time.Duration{}}
	random := rand.New(rand.NewPCG(w.c.Seed, 9000))
	w.wg.Go(func() {
		for i := 0; w.ctx.Err() == nil; i++ {
			p.room(fmt.Sprint("room", i), random)
		}
	})
	return p
}

// judge must follow the end of the workload.
func (p *privateRooms) judge(t testing.TB) []Violation {
	t.Logf("private groups: %d exclusions, %d receipts", len(p.excluded), len(p.receipts))
	if len(p.receipts) == 0 {
		t.Error("no message arrived in any private group")
	}
	return violations("private", checkPrivate(p.excluded, p.receipts))
}

func (p *privateRooms) room(group string, random *rand.Rand) {
	w := p.w
	host, member, outsider := "host-"+group, "member-"+group, "outsider-"+group
	add := func(user string) (failures int) {
		return w.repeat(random, 1, func(ctx context.Context, n *Node) error {
			return n.admin.AddMember(ctx, group, wire.ClientID{ID: user})
		})
	}
	add(host)
	if add(member) > 0 { // an add that has failed may still take effect, also after the removal
		return
	}
	ctx, cancel := context.WithCancel(w.ctx)
	var devices sync.WaitGroup
	defer devices.Wait()
	defer cancel()
	for _, id := range []string{host, member + "/plain", member + "/sync", outsider} {
		random := rand.New(rand.NewPCG(random.Uint64(), 1))
		devices.Go(func() { p.device(ctx, id, group, id == member+"/sync", random) })
	}
	exclude := func(user string, changes int64, call func(context.Context, *Node) error) {
		w.rest(random, w.c.Timings.Lease)
		w.repeat(random, changes, func(ctx context.Context, n *Node) error {
			err := call(ctx, n)
			if err == nil {
				p.mu.Lock()
				defer p.mu.Unlock()
				p.excluded[user] = w.c.history.now()
			}
			return err
		})
	}
	exclude(outsider, 0, func(ctx context.Context, n *Node) error {
		_, err := n.admin.SetGroup(ctx, group, admin.GroupChange{Access: admin.AccessMembers})
		return err
	})
	exclude(member, 1, func(ctx context.Context, n *Node) error {
		return n.admin.RemoveMember(ctx, group, wire.ClientID{ID: member})
	})
	w.rest(random, 2*w.c.Timings.Lease)
}

// device keeps joining and sending, whatever the answers are. Each message says when it was sent.
func (p *privateRooms) device(ctx context.Context, id, group string, syncs bool, random *rand.Rand) {
	w, user := p.w, wire.ClientID{ID: id}.User()
	cfg := w.config(id, random)
	cfg.Groups = []string{group}
	if syncs {
		cfg.Sync = &client.Sync{}
	}
	cfg.OnMessage = func(m client.Message) {
		sent, _ := strconv.ParseInt(string(m.Payload), 10, 64)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.receipts = append(p.receipts, receipt{wire.ClientID{ID: m.From}.User(), user, time.Duration(sent)})
	}
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return
	}
	defer closeNow(c)
	for ; ctx.Err() == nil && w.ctx.Err() == nil; w.rest(random, 150*time.Millisecond) { // rest follows w.ctx, which ends before ctx
		try, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		_ = c.Join(try, group)
		cancel()
		var options []client.SendOption
		if random.IntN(3) == 0 {
			w.c.changes.Add(1)
			options = append(options, client.Keep())
		}
		now := strconv.AppendInt(nil, int64(w.c.history.now()), 10)
		_, _ = c.SendToAsync(client.ToGroup(group), now, wire.AckOwner, time.Second, func(client.Result) {}, options...)
	}
}
