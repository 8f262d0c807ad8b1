// Package lastseen records in the store when users were last connected.
//
// Each node writes for its own sessions: at a login, at the end of a session, and at long intervals
// in between, so that the time is roughly right after the node has died. Nothing waits for these
// writes, and they are dropped if too many are due.
package lastseen

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
)

const (
	pause      = time.Second      // after each round of writes
	perRound   = 1000             // users
	renewEvery = 15 * time.Minute // for users who stay connected
	mostDue    = 100_000          // users who wait for a write, beside the connected ones
	writeWait  = 5 * time.Second
	readWait   = time.Second // presence goes on without the times
)

// Store has the times. *coordinator.Coordinator implements it.
type Store interface {
	Do(op store.Op, timeout time.Duration, answer func(store.Answer, *wire.Error))
	Read(ctx context.Context, q store.Question) (store.Reply, error)
}

// Tracker is a node's part in the times. A nil Tracker records and knows nothing. All methods are safe for
// concurrent use.
type Tracker struct {
	store Store
	now   func() time.Time
	log   *guard.Log
	wake  chan struct{}

	mu       sync.Mutex
	sessions map[wire.ClientID]int   // by user
	due      map[wire.ClientID]int64 // times that the store lacks, in milliseconds since 1970
}

// New returns a Tracker whose Run must run, too.
func New(store Store, now func() time.Time, log *slog.Logger) *Tracker {
	return &Tracker{
		store: store, now: now, log: guard.NewLog(log), wake: make(chan struct{}, 1),
		sessions: map[wire.ClientID]int{}, due: map[wire.ClientID]int64{},
	}
}

// Count records that a client's session has begun (1) or ended (-1). It does not block. It ignores generated
// ids, each of which would leave a row that nobody asks for.
func (b *Tracker) Count(client wire.ClientID, change int) {
	if b == nil || accounts.Generated(client.ID) {
		return
	}
	user := wire.ClientID{Tenant: client.Tenant, ID: client.User()}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sessions[user] += change; b.sessions[user] == 0 {
		delete(b.sessions, user)
	}
	b.recordLocked(user)
}

func (b *Tracker) recordLocked(user wire.ClientID) {
	if _, waits := b.due[user]; waits || len(b.due) < mostDue+len(b.sessions) {
		b.due[user] = b.now().UnixMilli()
		work.Wake(b.wake)
	}
}

// Withdraw forgets deleted users. Its op follows the writes that this node has under way.
func (b *Tracker) Withdraw(set *purge.Set) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for user := range set.Users() {
		delete(b.due, user)
		b.store.Do(store.DeleteLastSeenOf(user), writeWait, func(store.Answer, *wire.Error) {}) // the deletion waits for an op of its own
	}
}

// Run writes the times until ctx ends.
func (b *Tracker) Run(ctx context.Context) {
	renew := time.NewTicker(renewEvery)
	defer renew.Stop()
	for {
		select {
		case <-renew.C:
			b.recordConnected()
		case <-b.wake:
			b.write(ctx)
			clock.Sleep(ctx, pause)
		case <-ctx.Done():
			return
		}
	}
}

func (b *Tracker) recordConnected() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for user := range b.sessions {
		b.recordLocked(user)
	}
}

// written is the outcome of a write.
type written struct {
	user wire.ClientID
	ms   int64
	why  *wire.Error
}

// write makes one round. A time that a full store has refused is dropped, and one without an answer stays due.
func (b *Tracker) write(ctx context.Context) {
	outcomes, begun := make(chan written, perRound), 0
	b.mu.Lock() // so that no write follows the op of Withdraw
	for user, ms := range b.due {
		b.store.Do(store.SetLastSeenOf(user, ms), writeWait, func(_ store.Answer, why *wire.Error) { outcomes <- written{user, ms, why} })
		if begun++; begun == perRound {
			break
		}
	}
	b.mu.Unlock()
	for range begun {
		select {
		case w := <-outcomes:
			b.settle(w)
		case <-ctx.Done():
			return
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.due) > 0 {
		work.Wake(b.wake)
	}
}

func (b *Tracker) settle(w written) {
	if w.why != nil {
		b.log.Write(slog.LevelWarn, "last-seen", "when users were last seen is not stored; trying again", "err", w.why)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.due[w.user] == w.ms {
		delete(b.due, w.user)
	}
}

// LastSeen returns when users were last seen, in milliseconds since 1970. It has 0 for a user who never
// was, and no entry for a device, or if the store does not answer in time.
func (b *Tracker) LastSeen(ctx context.Context, ids []wire.ClientID) map[wire.ClientID]int64 {
	if b == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()
	ask := func(q store.Query) (store.Reply, error) { return b.store.Read(ctx, store.QuestionOf(q)) }
	users := slices.DeleteFunc(slices.Clone(ids), func(id wire.ClientID) bool { return id.User() != id.ID })
	seen := make(map[wire.ClientID]int64, len(users))
	for some := range slices.Chunk(users, store.MaxPage) {
		times, err := store.LastSeen(ask, some...)
		if err != nil {
			break
		}
		for i, user := range some {
			seen[user] = b.corrected(user, times[i])
		}
	}
	return seen
}

// corrected replaces a time in the future, which a wrong clock has left. The store keeps the latest time, so
// no session would replace it.
func (b *Tracker) corrected(user wire.ClientID, ms int64) int64 {
	now := b.now()
	if ms <= now.Add(time.Minute).UnixMilli() {
		return ms
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, due := b.due[user]; due || b.sessions[user] > 0 { // otherwise it may be right, and the clocks behind
		b.store.Do(store.DeleteLastSeenOf(user), writeWait, func(store.Answer, *wire.Error) {}) // the next read tries again
		b.recordLocked(user)
	}
	return now.UnixMilli()
}
