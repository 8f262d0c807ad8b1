package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

// quotas are the part of a workload about room. One tenant after another reaches its quota, deletes
// its messages, and reaches the quota again.
type quotas struct {
	running atomic.Bool

	mu    sync.Mutex // also guards the fills
	fills []*fill
}

// quotaReader is the user that a tenant's messages are for.
const quotaReader = "reader"

// fillQuotas plays one tenant after another until the senders of stored messages end.
func (w *Workload) fillQuotas() {
	q, random := &w.quotas, rand.New(rand.NewPCG(w.c.Seed, 6000))
	defer q.running.Store(false)
	for i := 0; i == 0 || w.conversations.talking.Err() == nil; i++ {
		f := &fill{Tenant: fmt.Sprint("tenant", i), Quota: 1000 + random.IntN(2000), Histories: map[string][]string{}}
		q.note(func() { q.fills = append(q.fills, f) })
		(&tenant{w, q, f, random}).play()
		w.rest(random, time.Second)
	}
}

func (q *quotas) note(change func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	change()
}

// tenant plays one fill.
type tenant struct {
	w      *Workload
	q      *quotas
	f      *fill
	random *rand.Rand
}

func (t *tenant) play() {
	t.w.repeat(t.random, 0, func(ctx context.Context, n *Node) error {
		return n.admin.SetStoreQuota(ctx, t.f.Tenant, uint64(t.f.Quota))
	})
	t.fillAs("first")
	began := t.w.c.history.now()
	t.w.repeat(t.random, 2, func(ctx context.Context, n *Node) error {
		_, err := n.admin.ForgetUser(ctx, wire.ClientID{Tenant: t.f.Tenant, ID: "first"})
		return err
	})
	t.q.note(func() { t.f.Deleted, t.f.Deletion = "first", Span{began, t.w.c.history.now()} })
	t.fillAs("second")
}

// fillAs sends until a message is refused as full, and then reads the author's conversation.
func (t *tenant) fillAs(author string) {
	for t.w.ctx.Err() == nil && !t.sendSome(author) {
		t.w.rest(t.random, 100*time.Millisecond)
	}
	var last uint64
	t.q.note(func() {
		for _, m := range t.f.Sent {
			if m.From == author {
				last = max(last, m.Seq)
			}
		}
	})
	t.w.repeat(t.random, 0, func(ctx context.Context, n *Node) error { return t.read(ctx, n, author, last) })
}

// sendSome sends a few messages at once. It returns true once the author is done: a message was
// refused as full, or the quota has failed to stop the author.
func (t *tenant) sendSome(author string) (done bool) {
	ctx, cancel := context.WithTimeout(t.w.ctx, dialWait)
	defer cancel()
	cfg := t.w.config(author, t.random)
	cfg.Tenant = t.f.Tenant
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return false
	}
	defer closeNow(c)
	var results sync.WaitGroup
	for range 1 + t.random.IntN(5) {
		text := fmt.Sprintf("%x%s", t.random.Uint64(), strings.Repeat(".", t.random.IntN(600)))
		results.Add(1)
		t.w.c.store(c, Stored{From: author, To: quotaReader}, text, 2*time.Second, func(m Stored) {
			defer results.Done()
			t.w.c.countChange(m)
			t.q.note(func() { t.f.Sent = append(t.f.Sent, storedText{m, text}) })
		})
	}
	results.Wait()
	t.q.note(func() {
		stored := 0
		for _, m := range t.f.Sent {
			if m.From == author && m.Code == wire.Stored {
				stored += charge(m.Text)
			}
			done = done || m.From == author && m.Code == wire.Full || stored > t.f.Quota
		}
	})
	return done
}

// read notes the texts of an author. The node's copy may lag, so it must have message number last.
func (t *tenant) read(ctx context.Context, n *Node, author string, last uint64) error {
	of := admin.ConversationRef{Tenant: t.f.Tenant, User: quotaReader, Kind: wire.ToUser, With: author}
	page, err := n.admin.Messages(ctx, of, admin.MessageQuery{Limit: 100})
	if err != nil {
		return err
	}
	if last > 0 && !slices.ContainsFunc(page.Messages, func(m admin.StoredMessage) bool { return m.Seq >= last }) {
		return fmt.Errorf("message %d is missing", last)
	}
	var texts []string
	for _, m := range page.Messages {
		if m.Payload != nil {
			texts = append(texts, *m.Payload)
		}
	}
	t.q.note(func() { t.f.Histories[author] = texts })
	return nil
}

// judgeQuotas waits for the last tenant, and checks all of them.
func (w *Workload) judgeQuotas(t testing.TB) (wrong []Violation) {
	t.Helper()
	q := &w.quotas
	err := awaitErr(recoverWait, func(context.Context) error {
		if q.running.Load() {
			return errors.New("the last tenant does not finish")
		}
		return nil
	})
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.fills) == 0 {
		return nil
	}
	if err != nil {
		wrong = append(wrong, Violation{"room", fmt.Sprintf("%v: %+v", err, q.fills[len(q.fills)-1])})
	}
	t.Logf("tenants that reached their quota twice: %d", len(q.fills))
	return append(wrong, violations("room", checkRoom(q.fills, w.c.history.stored()))...)
}
