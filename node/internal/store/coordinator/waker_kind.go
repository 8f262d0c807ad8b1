package coordinator

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
)

// Starter opens ids on demand; *ondemand.Starter implements it, and describes the methods.
type Starter interface {
	Wake(ctx context.Context, prefix, id string) *wire.Error
	ReleaseIdle(ctx context.Context, prefix string)
	NewestInstance(prefix string) wire.Epoch
}

const (
	wakeTick   = 500 * time.Millisecond // between two saves of the list, and two looks at the routes of its ids
	maxWaking  = 64                     // starts at a time
	maxAsleep  = 10_000                 // ids in memory that nobody holds; further ones wait in the store's list
	crowdPause = 100 * time.Millisecond // between two starts while all fail, and while the instances are full
	warnAfter  = 3                      // failed starts of an id before health names it
)

// openPauses are those after the failed starts of an id.
var openPauses = backoff.Policy{First: time.Second, Max: time.Minute, Jitter: backoff.Below}

// kindWaker opens the ids of one kind that have unread messages. It follows the feed, so a message costs no further
// write, and an id without messages costs nothing. The first kindWaker of a kind reads the whole feed once.
//
// An id stays on the list until nobody holds it and nothing is unread. So it is also opened again if its instance dies.
// store.WakeList has the rows from which the next writer continues.
//
// The goroutine of run owns the fields after problem.
type kindWaker struct {
	prefix  string
	store   store.Storage
	starter Starter
	held    func(id string) bool
	applied func() uint64    // changes with the routing table
	now     func() time.Time // of the cluster
	changes chan struct{}    // capacity 1: the feed may have grown
	woken   chan wakeResult  // capacity maxWaking
	problem atomic.Pointer[string]

	at, savedAt store.At
	members     recent.Map[string, []string] // of each group, those that have the prefix

	ids     map[string]*sleeper
	asleep  int             // about how many of them nobody holds
	unsaved map[string]bool // changes of the store's list; false: the id is removed
	fresh   []string        // the ids that are due because of a new message, which go first
	due     []string        // the other ones

	scan   store.Keys // the rest of the store's list, while it is being read
	rescan bool       // the list has ids that are not in memory

	// A look at the routes finds nothing new while the routing table is at reviewed, and before reviewAt.
	reviewed uint64
	reviewAt time.Duration

	starting    int
	failedInRow int
	full        bool // the last start has found no instance with capacity
	pausedUntil time.Duration
	instance    wire.Epoch // the newest one
}

// sleeper is an id on the list.
type sleeper struct {
	queued   bool // it is in fresh or due, or is being started
	changed  bool // a message has come since its start began
	until    time.Duration
	failures int
	why      string // of the last failure
}

// wakeResult is the outcome of a start.
type wakeResult struct {
	id    string
	idle  bool          // nothing waits for the id
	pause time.Duration // its next message waits for a retry
	why   *wire.Error
}

func newKindWaker(prefix string, c store.Storage, starter Starter, held func(string) bool, applied func() uint64, now func() time.Time) *kindWaker {
	w := &kindWaker{
		prefix: prefix, store: c, starter: starter, held: held, applied: applied, now: now, rescan: true,
		changes: make(chan struct{}, 1), woken: make(chan wakeResult, maxWaking), ids: map[string]*sleeper{}, unsaved: map[string]bool{},
	}
	w.members.Limit = 1000
	return w
}

// run returns when the kind has no instance any more, or with the first error of the store.
func (w *kindWaker) run(ctx context.Context) (err error) {
	var starts sync.WaitGroup
	defer starts.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if w.at, err = store.WakeList(w.prefix).Position(askingWriter(ctx, w.store)); err != nil {
		return err
	}
	w.savedAt = w.at
	tick := time.NewTicker(wakeTick)
	defer tick.Stop()
	for err = w.review(ctx); err == nil && w.instance != 0; {
		var resume <-chan time.Time
		if wait := w.startDue(ctx, &starts); wait > 0 {
			resume = time.After(wait)
		}
		select {
		case <-w.changes:
			err = w.follow(ctx)
		case result := <-w.woken:
			w.settle(result)
		case <-tick.C:
			err = w.review(ctx)
		case <-resume:
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

// follow reads the next page of the feed.
func (w *kindWaker) follow(ctx context.Context) error {
	if w.at >= w.store.Last() {
		return nil
	}
	changes, err := w.store.Feed(ctx, w.at)
	if err != nil || len(changes) == 0 {
		return err
	}
	for i := range changes {
		if err := w.notice(ctx, &changes[i]); err != nil {
			return err
		}
	}
	w.at = changes[len(changes)-1].At
	work.Wake(w.changes)
	if len(w.unsaved) < store.MaxPage {
		return nil
	}
	return w.save()
}

// notice lists the ids that a change brings work for.
func (w *kindWaker) notice(ctx context.Context, c *store.Change) error {
	isWork := isPlainMessage(c) && !c.Gone && !c.Imported && !c.Withheld
	switch {
	case c.Tenant != "":
	case c.Kind == store.Retry:
		w.list(c.From)
	case c.Kind == store.Join && strings.HasPrefix(c.From, w.prefix):
		w.members.Put(c.To.Name, nil)
	case isWork && c.To.Kind == wire.ToClient:
		w.list(c.To.Name)
	case isWork:
		members, err := w.membersOf(ctx, c.To.Name)
		for _, id := range members {
			w.list(id)
		}
		return err
	}
	return nil
}

// membersOf returns a group's persistent members that have the prefix. Some of them may have left it.
func (w *kindWaker) membersOf(ctx context.Context, group string) ([]string, error) {
	members, _ := w.members.Get(group)
	if members != nil {
		return members, nil
	}
	members = []string{}
	_, size := utf8.DecodeLastRuneInString(w.prefix)
	q := store.RosterQuery{Group: group, After: w.prefix[:len(w.prefix)-size], Limit: store.MaxPage} // just before the prefix itself
	for {
		reply, err := askingWriter(ctx, w.store)(q)
		if err != nil {
			return nil, err
		}
		for _, m := range reply.Roster {
			if q.After = m.User; strings.HasPrefix(m.User, w.prefix) {
				members = append(members, m.User)
			}
		}
		if len(reply.Roster) < q.Limit || q.After > w.prefix && !strings.HasPrefix(q.After, w.prefix) {
			w.members.Put(group, members)
			return members, nil
		}
	}
}

// list takes an id that has got a message.
func (w *kindWaker) list(id string) {
	if !strings.HasPrefix(id, w.prefix) {
		return
	}
	s := w.ids[id]
	if s == nil {
		id = strings.Clone(id)
		w.unsaved[id] = true
		if w.asleep >= 2*maxAsleep {
			w.rescan = true
			return
		}
		s = w.add(id)
	}
	if s.changed = true; !s.queued && clock.Now() >= s.until && !w.held(id) {
		s.queued, w.fresh = true, append(w.fresh, id)
	}
}

func (w *kindWaker) add(id string) *sleeper {
	w.asleep++
	w.reviewAt = 0
	w.ids[id] = new(sleeper)
	return w.ids[id]
}

// save stores the changes of the list, and then the position.
func (w *kindWaker) save() error {
	// Without changes, a position only spares the next writer some reading.
	if len(w.unsaved) == 0 && w.at-w.savedAt < 10*store.MaxFeed {
		return nil
	}
	list := store.WakeList(w.prefix)
	var ops []store.Op
	for _, id := range slices.Sorted(maps.Keys(w.unsaved)) {
		ops = append(ops, list.Op(id, w.unsaved[id]))
	}
	for some := range slices.Chunk(append(ops, list.PositionOp(w.at)), store.StepOps) {
		if err := store.AppendAndWait(w.store, some...); err != nil {
			return err
		}
	}
	w.unsaved, w.savedAt = map[string]bool{}, w.at
	return nil
}

// review saves the list, and queues its ids that nobody holds.
func (w *kindWaker) review(ctx context.Context) error {
	work.Wake(w.changes)
	if err := w.save(); err != nil {
		return err
	}
	if err := w.readList(ctx); err != nil {
		return err
	}
	applied, instance, now := w.applied(), w.starter.NewestInstance(w.prefix), clock.Now()
	deployed := instance > w.instance // the new instance may be able to open what the others could not
	crowded := w.asleep >= maxAsleep && (w.rescan || w.scan.From != nil)
	if applied == w.reviewed && instance == w.instance && now < w.reviewAt && !crowded {
		return nil
	}
	w.instance, w.asleep, w.reviewed, w.reviewAt = instance, 0, applied, math.MaxInt64
	var failing []string
	for id, s := range w.ids {
		if w.held(id) {
			continue
		}
		if w.asleep++; s.failures >= warnAfter {
			failing = append(failing, id)
		}
		switch {
		case s.queued:
		case now >= s.until, deployed && s.failures > 0:
			s.queued, w.due = true, append(w.due, id)
		case crowded: // ids that must wait give way to those that are only in the store's list
			delete(w.ids, id)
			w.rescan, w.reviewAt = true, 0
		default:
			w.reviewAt = min(w.reviewAt, s.until)
		}
	}
	w.report(failing)
	return nil
}

// readList takes further ids from the store's list, as far as they fit. It must follow a save.
func (w *kindWaker) readList(ctx context.Context) error {
	if w.scan.From == nil && w.rescan {
		w.scan, w.rescan = store.WakeList(w.prefix).Keys(), false
	}
	for read := 0; w.scan.From != nil && w.asleep < maxAsleep && read < maxAsleep; read += store.MaxPage {
		entries, err := store.ReadIndex(askingWriter(ctx, w.store), w.scan, store.MaxPage)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if w.scan.From = store.Only(e.Position).To; w.ids[e.ID.ID] == nil {
				w.add(e.ID.ID)
			}
		}
		if len(entries) < store.MaxPage {
			w.scan = store.Keys{}
		}
	}
	return nil
}

// report sets the text for the cluster's health.
func (w *kindWaker) report(failing []string) {
	if len(failing) == 0 && w.failedInRow >= maxWaking { // no single id has had enough tries yet
		for id, s := range w.ids {
			if s.failures > 0 {
				failing = append(failing, id)
			}
		}
	}
	if len(failing) == 0 {
		w.problem.Store(nil)
		return
	}
	first := slices.Min(failing)
	w.problem.Store(new(fmt.Sprintf("stored messages wait for ids of the kind %q that fail to open, at least %d. For %q: %s",
		w.prefix+"*", len(failing), first, wire.Printable(w.ids[first].why, wire.MaxStatusText))))
}

// startDue starts as many ids as it may. It returns how long the next one must wait, or 0.
func (w *kindWaker) startDue(ctx context.Context, starts *sync.WaitGroup) time.Duration {
	for w.starting < maxWaking && len(w.fresh)+len(w.due) > 0 {
		if wait := w.pausedUntil - clock.Now(); wait > 0 {
			return wait
		}
		if w.failedInRow >= maxWaking || w.full {
			w.pausedUntil = clock.Now() + crowdPause
		}
		queue := &w.fresh
		if len(w.fresh) == 0 {
			queue = &w.due
		}
		id := (*queue)[0]
		*queue = (*queue)[1:]
		w.ids[id].changed = false
		w.starting++
		starts.Go(func() { w.woken <- w.start(ctx, id) })
	}
	return 0
}

// start opens an id if a message waits for it. It runs on a goroutine of its own.
func (w *kindWaker) start(ctx context.Context, id string) wakeResult {
	result := wakeResult{id: id}
	switch err := w.inspect(ctx, &result); {
	case err != nil:
		result.why = wire.Errorf(wire.NotReady, "%v", err)
	case !result.idle && result.pause <= 0 && !w.held(id):
		result.why = w.starter.Wake(ctx, w.prefix, id)
	}
	if result.why != nil && result.why.Code == wire.Overloaded {
		w.starter.ReleaseIdle(ctx, w.prefix)
	}
	return result
}

// inspect finds out whether nothing waits for an id, and otherwise how long its next message must wait.
func (w *kindWaker) inspect(ctx context.Context, result *wakeResult) error {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	work, pending, err := store.ReadPendingWork(askingWriter(ctx, w.store), wire.ClientID{ID: result.id})
	if err != nil || len(work.Retries) > 0 {
		return err
	}
	for _, f := range work.Failures {
		result.pause = max(result.pause, min(time.UnixMilli(f.Until).Sub(w.now()), retryPauses.Max))
	}
	result.idle = !pending
	return nil
}

// settle takes the outcome of a start. Unless the id leaves the list, the next review looks at it again.
func (w *kindWaker) settle(result wakeResult) {
	s, now := w.ids[result.id], clock.Now()
	s.queued, w.reviewAt = false, 0
	w.starting--
	switch why := result.why; {
	case result.idle && s.changed:
		w.list(result.id)
	case result.idle, why != nil && why.Code == wire.NotOwner:
		w.full = false // the pause is for starts, and the next id may need none either
		delete(w.ids, result.id)
		w.unsaved[result.id] = false
	case result.pause > 0:
		s.until = now + result.pause
	case why == nil:
		s.failures, w.failedInRow, w.full = 0, 0, false
	case why.Code == wire.Overloaded:
		s.queued, w.due, w.full = true, append(w.due, result.id), true
	case why.Code == wire.Unavailable:
		s.until, s.why = now+openPauses.Pause(s.failures), why.Text
		s.failures++
		w.failedInRow++
	default: // no instance takes ids at the moment
		w.pausedUntil = now + crowdPause
	}
}
