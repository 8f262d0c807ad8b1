package coordinator

import (
	"bytes"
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
	Wake(ctx context.Context, prefix, id string, waiting int) *wire.Error
	Syncs(prefix string) bool
	ReleaseIdle(ctx context.Context, prefix string)
	NewestInstance(prefix string) wire.Epoch
	LongerKinds(prefix string) []string
}

const (
	wakeTick   = 500 * time.Millisecond // between two saves of the list, and two looks at the routes of its ids
	maxWaking  = 64                     // starts at a time
	maxAsleep  = 10_000                 // ids in memory that nobody holds; further ones wait in the store's list
	crowdPause = 100 * time.Millisecond // between two starts while all fail
	warnAfter  = 3                      // failed starts of an id before health names it
)

// pauseRecheck is the longest time between two looks at an id whose job waits for a retry. The deletion of a user may end
// that job without a change that names the id.
const pauseRecheck = time.Minute

// openPauses are those after the failed starts of an id.
var openPauses = backoff.Policy{First: time.Second, Max: time.Minute, Jitter: backoff.Below}

// fullPauses are those between the starts that find all instances full.
var fullPauses = backoff.Policy{First: time.Millisecond, Max: crowdPause}

// kindWaker opens the ids of one kind that have jobs or unread messages. It follows the feed, so a message costs no further
// write, and an id without messages costs nothing. The first kindWaker of a kind reads the whole feed once.
//
// An id stays on the list until nobody holds it and nothing is unread. So it is also opened again if its instance dies.
// The next writer continues from the index of jobs, and for the other messages from the rows of store.WakeList.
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
	skips   chan struct{}    // capacity 1: skipped has grown
	skipped atomic.Int64     // the time that a test has skipped since the last shortenPauses
	problem atomic.Pointer[string]

	at, savedAt store.At
	members     recent.Map[string, []string] // of each group, those that have the prefix

	longer  []string // the prefixes of the kinds that take some ids with this prefix
	ids     map[string]*sleeper
	asleep  int             // about how many of them nobody holds
	unsaved map[string]bool // changes of the store's list; false: the id is removed
	fresh   []string        // the ids that are due because of a new message, which go first
	due     []string        // the other ones

	scans  []store.Keys // the rest of the store's list and of its index of jobs, while they are being read
	rescan bool         // they may have ids that are not in memory
	missed bool         // an operator may have ended the pause of an id in memory

	// A look at the routes finds nothing new while the routing table is at reviewed, and before reviewAt.
	reviewed uint64
	reviewAt time.Duration

	starting    int
	window      int // how many starts may run; it shrinks to the capacity that the instances have
	failedInRow int
	fullInRow   int
	pausedUntil time.Duration
	instance    wire.Epoch // the newest one
	syncs       bool       // an instance has Sync, so the messages of groups count too
}

// sleeper is an id on the list.
type sleeper struct {
	listed   bool // the store's list has it, or is about to
	queued   bool // it is in fresh or due, or is being started
	changed  bool // a message has come since its start began
	recalled bool // the message that it pauses for may be gone
	until    time.Duration
	failures int
	why      string // of the last failure
}

// wakeRequest describes a start.
type wakeRequest struct {
	id           string
	waiting      int // further ids
	inGroups     bool
	ignoresPause bool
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
		prefix: prefix, store: c, starter: starter, held: held, applied: applied, now: now, rescan: true, window: maxWaking,
		changes: make(chan struct{}, 1), woken: make(chan wakeResult, maxWaking), ids: map[string]*sleeper{}, unsaved: map[string]bool{},
	}
	w.skips = make(chan struct{}, 1)
	w.members.Limit = 1000
	return w
}

// run returns when the kind has no instance any more, or with the first error of the store.
func (w *kindWaker) run(ctx context.Context) (err error) {
	var starts sync.WaitGroup
	defer starts.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if w.at, err = w.firstPosition(askingWriter(ctx, w.store)); err != nil {
		return err
	}
	w.savedAt = w.at
	tick := time.NewTicker(wakeTick)
	defer tick.Stop()
	for err = w.review(ctx); err == nil && w.instance != 0; {
		if err := w.inherit(ctx); err != nil {
			return err
		}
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
		case <-w.skips:
			w.shortenPauses()
			err = w.review(ctx)
		case <-resume:
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

// firstPosition returns where the feed continues. A kind without Sync gets no message from before there were queues.
func (w *kindWaker) firstPosition(ask store.Asking) (store.At, error) {
	at, err := store.WakeList(w.prefix).Position(ask)
	if err != nil || w.starter.Syncs(w.prefix) {
		return at, err
	}
	work, err := store.ReadWork(ask, wire.ClientID{ID: w.prefix})
	return max(at, work.Before), err
}

// inherit begins again when a longer kind has been removed. Its ids belong to this kind now, and were left out until then.
func (w *kindWaker) inherit(ctx context.Context) (err error) {
	former := w.longer
	w.longer = w.starter.LongerKinds(w.prefix)
	if !slices.ContainsFunc(former, func(prefix string) bool { return !slices.Contains(w.longer, prefix) }) {
		return nil
	}
	if err := store.AppendAndWait(w.store, store.WakeList(w.prefix).PositionOp(0)); err != nil {
		return err
	}
	w.at, err = w.firstPosition(askingWriter(ctx, w.store))
	w.savedAt, w.rescan = w.at, true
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
		if c := &changes[i]; c.At != w.at+1 || store.IsGap(c) { // the changes that have no row are missing
			w.rescan, w.missed = true, true
		}
		if err := w.notice(ctx, &changes[i]); err != nil {
			return err
		}
		w.at = changes[i].At
	}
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
	case c.Kind == store.Queued:
		w.list(c.To.Name, false)
	case c.Kind == store.Retry, c.Kind == store.Revisit:
		w.endPause(c.From)
		w.list(c.From, c.Kind == store.Retry)
	case c.Kind == store.Recall && w.ids[c.To.Name] != nil:
		w.endPause(c.To.Name)
		w.ids[c.To.Name].recalled = true
	case c.Kind == store.Join && strings.HasPrefix(c.From, w.prefix):
		w.members.Put(c.To.Name, nil)
	case isWork && c.To.Kind == wire.ToClient:
		w.list(c.To.Name, true)
	case isWork && w.syncs:
		members, err := w.membersOf(ctx, c.To.Name)
		for _, id := range members {
			w.list(id, true)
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

func (w *kindWaker) endPause(id string) {
	if s := w.ids[id]; s != nil && s.failures == 0 {
		s.until, w.reviewAt = 0, 0
	}
}

// list takes an id that has got a message. inChat says that the message may have no row in the id's queue.
func (w *kindWaker) list(id string, inChat bool) {
	if !strings.HasPrefix(id, w.prefix) {
		return
	}
	s := w.ids[id]
	if id = strings.Clone(id); inChat && (s == nil || !s.listed) {
		w.unsaved[id] = true
	}
	if s == nil && w.asleep >= 2*maxAsleep {
		w.rescan = true
		return
	}
	if s == nil {
		s = w.add(id)
	}
	s.listed = s.listed || inChat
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
	crowded, missed := w.asleep >= maxAsleep && (w.rescan || len(w.scans) > 0), w.missed
	if applied == w.reviewed && instance == w.instance && now < w.reviewAt && !crowded && !missed {
		return nil
	}
	w.syncs, w.missed = w.starter.Syncs(w.prefix), false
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
		case now >= s.until, deployed && s.failures > 0, missed && s.failures == 0:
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

// readList takes further ids from the store's list and its index of jobs, as far as they fit. It must follow a save.
func (w *kindWaker) readList(ctx context.Context) error {
	list := store.WakeList(w.prefix).Keys()
	if len(w.scans) == 0 && w.rescan {
		w.scans, w.rescan = []store.Keys{list, store.JobsWithPrefix(wire.ClientID{ID: w.prefix})}, false
	}
	for read := 0; len(w.scans) > 0 && w.asleep < maxAsleep && read < maxAsleep; read += store.MaxPage {
		scan := &w.scans[0]
		entries, err := store.ReadIndex(askingWriter(ctx, w.store), *scan, store.MaxPage)
		if err != nil {
			return err
		}
		isList := bytes.Equal(scan.To, list.To)
		for _, e := range entries {
			if scan.From = store.Only(e.Position).To; !isList {
				scan.From = store.JobsOf(e.ID).To
			}
			s := w.ids[e.ID.ID]
			if s == nil {
				s = w.add(e.ID.ID)
			}
			s.listed, s.changed = s.listed || isList, true
		}
		if len(entries) < store.MaxPage {
			w.scans = w.scans[1:]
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
	w.problem.Store(new(fmt.Sprintf("stored messages wait for ids of the kind %q that fail to open, at least %d. For the id %q: %s",
		w.prefix+"*", len(failing), wire.ClientID{ID: first}, wire.Printable(w.ids[first].why, wire.MaxStatusText))))
}

// startDue starts as many ids as it may. It returns how long the next one must wait, or 0.
func (w *kindWaker) startDue(ctx context.Context, starts *sync.WaitGroup) time.Duration {
	for w.starting < w.window && len(w.fresh)+len(w.due) > 0 {
		if wait := w.pausedUntil - clock.Now(); wait > 0 {
			return wait
		}
		if w.failedInRow >= maxWaking {
			w.pausedUntil = clock.Now() + crowdPause
		}
		queue := &w.fresh
		if len(w.fresh) == 0 {
			queue = &w.due
		}
		id := (*queue)[0]
		*queue = (*queue)[1:]
		s := w.ids[id]
		q := wakeRequest{id: id, waiting: len(w.fresh) + len(w.due), inGroups: w.syncs, ignoresPause: s.recalled}
		s.changed, s.recalled = false, false
		w.starting++
		starts.Go(func() { w.woken <- w.start(ctx, q) })
	}
	return 0
}

// start opens an id if a message waits for it. It runs on a goroutine of its own.
func (w *kindWaker) start(ctx context.Context, q wakeRequest) wakeResult {
	result := wakeResult{id: q.id}
	switch err := w.inspect(ctx, q, &result); {
	case err != nil:
		result.why = wire.Errorf(wire.NotReady, "%v", err)
	case !result.idle && result.pause <= 0 && !w.held(q.id):
		result.why = w.starter.Wake(ctx, w.prefix, q.id, q.waiting)
	}
	if result.why != nil && result.why.Code == wire.Overloaded {
		w.starter.ReleaseIdle(ctx, w.prefix)
	}
	return result
}

// inspect finds out whether nothing waits for an id, and otherwise how long its next message must wait.
func (w *kindWaker) inspect(ctx context.Context, q wakeRequest, result *wakeResult) error {
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	work, pending, err := store.ReadPendingWork(askingWriter(ctx, w.store), wire.ClientID{ID: q.id}, q.inGroups)
	if result.idle = !pending; err != nil || q.ignoresPause {
		return err
	}
	if f := work.NextFailure(); f != nil {
		result.pause = pauseOf(f, w.now())
	}
	return nil
}

// settle takes the outcome of a start. Unless the id leaves the list, the next review looks at it again.
func (w *kindWaker) settle(result wakeResult) {
	s, now := w.ids[result.id], clock.Now()
	s.queued, w.reviewAt = false, 0
	w.starting--
	leaves := result.idle || result.why != nil && result.why.Code == wire.NotOwner
	switch why := result.why; {
	case leaves && s.changed:
		w.list(result.id, false)
	case leaves:
		if delete(w.ids, result.id); s.listed {
			w.unsaved[result.id] = false
		}
	case result.pause > 0 && !s.changed:
		s.until = now + min(result.pause, pauseRecheck)
	case result.pause > 0: // an operator may have ended it meanwhile
	case why == nil:
		s.failures, w.failedInRow, w.fullInRow, w.window = 0, 0, 0, min(w.window+1, maxWaking)
	case why.Code == wire.Overloaded:
		s.queued, w.due, w.window = true, append(w.due, result.id), max(w.starting, 1)
		if w.starting == 0 {
			w.pausedUntil = now + fullPauses.Pause(w.fullInRow)
			w.fullInRow++
		}
	case why.Code == wire.Unavailable:
		s.until, s.why = now+openPauses.Pause(s.failures), why.Text
		s.failures++
		w.failedInRow++
	default: // no instance takes ids at the moment
		w.pausedUntil = now + crowdPause
	}
}
