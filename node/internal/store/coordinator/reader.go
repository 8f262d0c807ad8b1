package coordinator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
)

// Groups are the groups of a session. *routing.Member implements it.
type Groups interface {
	Join(t wire.Topic, answered func(*wire.Error)) (inOrder bool)
	Leave(t wire.Topic)
	// A session follows the groups of which its user is a lasting member.
	Follow(t wire.Topic)
	Unfollow(t wire.Topic)
	Lasting(t wire.Topic) bool
	Followed() []wire.Topic
	Topics() []wire.Topic
	MayRead(group string) bool

	// These are about self-made memberships: see access.Policy.CountsSelfMade. Only AskConsent waits.
	CountsSelfMade(group string, consented bool) bool
	NeedsConsent(group string) bool
	AskConsent(ctx context.Context, group string) *wire.Error
}

// live is a change that was stored a moment ago. It and its payload are valid during dispatch only.
type live struct {
	store.Change
	shared    *wire.Shared         // see encoded
	whole     *wire.Shared         // see plain
	multicast *ownership.Multicast // see asMulticast
	visit     *visit               // see asVisit
	gather    *gathering           // of a group's message that it has taken; otherwise nil
}

// encoded encodes a message for all its recipients here, before the first one gets it. Most
// messages have none on a node.
func (l *live) encoded() *live {
	if l.shared == nil && l.Kind == store.Send {
		l.shared = wire.NewShared(store.FrameOf(&l.Change, ""))
	}
	return l
}

// senderOf is the Sender of the changes that this run of a client's program makes. It gets their
// results instead of the changes.
func senderOf(s ownership.Holder) uint64 { return wire.Sender(s.Client(), s.ID().Instance) }

// Reader is a session that reads stored conversations. After a sync it gets every change of its
// user's conversations once, in order. A client that reads slowly, or was away, first gets what it
// missed from the store. Nothing is queued for it meanwhile.
type Reader struct {
	k      *Coordinator
	s      Session
	sender uint64 // see senderOf
	groups Groups
	busy   atomic.Bool   // a sync, list or fetch is in progress
	turn   chan struct{} // held by the goroutine that catches up; capacity 1
	began  beginning     // the login, or the session's first read
	synced atomic.Bool   // the client used sync, and not only fetch
	joined atomic.Bool   // see AwaitsGroups

	closing atomic.Bool // see Coordinator.closed

	fetched  atomic.Bool   // the client has asked for a page or a list, which have messages too
	revision atomic.Uint32 // of the client's last sync, see wire.ChatRevision
	follows  atomic.Bool   // that sync asked for the revisions of messages
	// upsets counts the events after which the rest of a backlog is in doubt: the user's groups or rights
	// have changed, or this node has missed changes.
	upsets atomic.Uint64

	selfMade selfMadeGroups

	// Owned by the goroutine that has the turn.
	reviewed      uint64   // upsets before the last read of a sync that had the self-made memberships
	whole         store.At // see store.SyncQuery
	resets        resets
	marks         *readMarks // at which the sync began, until the reader has caught up; nil: it began at a position
	seeksStart    bool       // see seekStart
	fresh         bool       // the device had nothing when it sent sync
	visitedAtSync bool       // the session was in a group that it did not follow when the sync came

	mu         sync.Mutex
	at         store.At    // the client has every change up to here
	behind     bool        // changes wait in later until the client has the earlier ones
	later      []*live     // came meanwhile
	size       int         // of the payloads in later
	missed     bool        // later lacks changes: the store must be asked again
	syncs      int         // so far; changed only with the turn
	watches    []*removals // of the questions in progress
	ended      bool        // the session has; the Reader may still feed its replay list
	visits     visits
	visibility visibility
	work       *Worker                 // nil unless the session's holder asks before each message
	counted    map[wire.MessageID]bool // see recordCountedLocked

	wantsRecounts bool                   // the last sync has asked for them
	recounts      map[store.Address]bool // that are due, true after a user's deletion; nil unless recountAll runs
	deletedIn     []store.Address        // groups that have lost a user while the client was behind

	exclusions uint64 // their number when the last read began; guarded by mu

	// Guarded by formerMembers.mu.
	former map[wire.Topic]struct{}
	closed bool
}

// Limits of what a Reader keeps while it catches up.
const (
	maxLater      = 256
	maxLaterBytes = 256 << 10
)

// ReaderOf returns the Reader of a session, and makes it if necessary.
func (k *Coordinator) ReaderOf(s Session, groups Groups) (r *Reader) {
	user := wire.ClientID{Tenant: s.Client().Tenant, ID: s.Client().User()}
	k.readers.change(user, func(all []*Reader) []*Reader {
		if i := slices.IndexFunc(all, func(r *Reader) bool { return r.s == s }); i >= 0 {
			r = all[i]
			return all
		}
		r = &Reader{k: k, s: s, sender: senderOf(s), groups: groups, turn: make(chan struct{}, 1), began: k.beginning()}
		k.writerConn.Want(writerconn.ChangesOf(user))
		return append(slices.Clip(all), r)
	})
	return r
}

// Expect prepares for a client that will use sync. Until then it gets no stored messages. If the client has had a
// session before, Merge must follow.
func (k *Coordinator) Expect(s Session, groups Groups) *Reader {
	return k.expect(s, groups, s.ID().Attempt > 1)
}

func (k *Coordinator) expect(s Session, groups Groups, awaitsReplay bool) *Reader {
	r := k.ReaderOf(s, groups)
	r.mu.Lock()
	r.behind = true
	if awaitsReplay {
		r.visits.replayed = make(chan struct{})
	}
	r.mu.Unlock()
	r.synced.Store(true)
	return r
}

// AwaitsGroups reports whether the session has yet to follow its user's groups, because its first sync has not read them.
func (r *Reader) AwaitsGroups() bool { return !r.joined.Load() }

// Closed records the end of a session. It must follow Opened. The Reader of a session that uses sync stays until its End.
func (k *Coordinator) Closed(s Session) {
	k.openStates.remove(s)
	for _, r := range k.readersOf(userOfID(s.Client())) {
		if sessionOf(r) == s {
			k.closed(r)
		}
	}
}

// closed may be repeated.
func (k *Coordinator) closed(r *Reader) {
	if r.closing.Swap(true) {
		return
	}
	k.formerMembers.close(r)
	k.writerConn.Unwant(writerconn.ChangesOf(wire.ClientID{Tenant: r.s.Client().Tenant, ID: r.s.Client().User()}))
	r.mu.Lock()
	r.ended, r.wantsRecounts, r.later, r.size = true, false, nil, 0
	r.work.closedLocked()
	r.visits.clear()
	r.mu.Unlock()
	if !r.synced.Load() || sessionOf(r) != r.s {
		r.End()
	}
}

// End forgets a Reader once its session has ended and has no replay list. It may be repeated.
func (r *Reader) End() {
	k, user := r.k, wire.ClientID{Tenant: r.s.Client().Tenant, ID: r.s.Client().User()}
	r.mu.Lock()
	ended := r.ended
	r.mu.Unlock()
	if !ended { // the list has ended first, and Closed will come
		return
	}
	k.readers.change(user, func(all []*Reader) []*Reader {
		return slices.DeleteFunc(slices.Clone(all), func(other *Reader) bool { return other == r })
	})
}

// begins records from where on the writer's changes come. If some are left out, all readers ask the
// store for what they missed.
func (k *Coordinator) begins(at store.At) {
	switch was := store.At(k.position.Swap(uint64(at))); {
	case at == was:
		return
	case at < was: // the database was set back
		k.replied.Store(0)
	}
	for _, r := range k.allReaders() {
		r.mu.Lock()
		r.askAgainLocked()
		r.work.missedChangesLocked()
		r.mu.Unlock()
	}
	if k.hasQueues() && k.jobsDeferred.Swap(false) { // they may have missed their first jobs
		k.group.Go(k.clients.ServeAllJobs)
	}
}

// Regranted makes a session that uses sync read its user's groups from the store again, so that it
// follows those that it may now join. Regranted does not block.
func (k *Coordinator) Regranted(s Session) {
	for _, r := range k.readersOf(wire.ClientID{Tenant: s.Client().Tenant, ID: s.Client().User()}) {
		if r.s == s {
			r.askAgain()
		}
	}
}

// askAgain makes the reader ask the store for what it has missed.
func (r *Reader) askAgain() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.askAgainLocked()
}

func (r *Reader) askAgainLocked() {
	r.upsets.Add(1)
	r.missed = true
	if !r.behind && r.synced.Load() && !r.ended {
		r.fallBehindLocked()
	}
}

// offer gives the reader a change that was just stored.
func (r *Reader) offer(c *live) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if removes(&c.Change) {
		r.recordRemovalLocked(&c.Change)
	}
	if (c.Kind == store.Retry || c.Kind == store.Revisit) && c.From == r.s.Client().ID {
		r.work.restartLocked()
	}
	if c.Kind == store.Leave && c.At > r.at && r.behind {
		// Leave now, or later messages of the group would be queued. A read in progress may include
		// a later join, so another read must follow.
		r.follow(&c.Change)
		r.upsets.Add(1)
		r.missed = true
	}
	switch {
	case c.Kind == store.Join && (r.recordJoin(&c.Change) || r.behind):
		r.askAgainLocked() // a group's changes come only to its members, and the session joins with the next read
	case c.At <= r.at, r.ended:
	case r.mustAskLocked(&c.Change), r.visibility.widens(&c.Change), c.Kind == store.Join && r.unconfirmedLocked(c.To.Name):
		r.askAgainLocked()
	case r.endsCountedLocked(&c.Change):
		r.askAgainLocked()
	case !r.behind:
		if r.pass(c) == wire.Overloaded {
			r.missed = true
			r.fallBehindLocked()
		}
	case len(r.later) < maxLater && r.size+len(c.Payload) <= maxLaterBytes:
		kept := *c
		kept.Payload, kept.gather = slices.Clone(c.Payload), nil
		r.later, r.size = append(r.later, &kept), r.size+len(c.Payload)+len(c.Data)
	default:
		r.later, r.size, r.missed = nil, 0, true
	}
}

// pass queues a change for the client.
func (r *Reader) pass(c *live) (code wire.Code) {
	if code = r.passVisitsLocked(c.At - 1); code != wire.None {
		return code
	}
	r.follow(&c.Change)
	r.updateVisibilityLocked(&c.Change)
	gets := r.getsLocked(&c.Change) && !forOtherDevice(r.s, &c.Change)
	switch {
	case !gets:
	case r.takesAsMessage(&c.Change):
		code = r.s.QueueShared(c.plain())
	case c.shared != nil:
		code = c.gather.queue(r.s, c.shared)
	default:
		code = r.s.Queue(store.FrameOf(&c.Change, r.s.Client().User()))
	}
	if code == wire.None {
		r.at = c.At
		if gets {
			r.work.sentLocked(&c.Change)
		}
		if r.wantsRecounts {
			r.recordRecountLocked(&c.Change)
		}
	}
	return code
}

func (r *Reader) updateVisibilityLocked(c *store.Change) {
	if r.knows() || c.Kind != store.Send || c.Streamed {
		r.visibility.record(c)
	}
}

// follow lets all sessions of a user into a group that the user joined for good, and out again.
func (r *Reader) follow(c *store.Change) {
	switch c.Kind {
	case store.Join:
		r.followIfItCounts(c.To.Name)
	case store.Leave:
		r.groups.Unfollow(r.group(c.To.Name))
		r.followFormer(c.To.Name, c.Seq)
	}
}

// fallBehindLocked starts a goroutine that reads what is missing.
func (r *Reader) fallBehindLocked() {
	r.behind = true
	syncs := r.syncs
	r.k.group.Go(func() { r.keepTrying(store.MaxPage, syncs) })
}

// retryAfter is the pause after a read has failed.
const retryAfter = 250 * time.Millisecond

// keepTrying catches up until that succeeds, the session ends, or a later sync takes over.
func (r *Reader) keepTrying(limit, syncs int) {
	for {
		err := r.try(limit, syncs)
		if err == nil || errors.Is(err, errEnded) || errors.Is(err, errHalted) || !clock.Sleep(r.k.ctx, retryAfter) {
			return
		}
	}
}

func (r *Reader) try(limit, syncs int) error {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	if r.syncs != syncs {
		return nil
	}
	return r.catchUp(limit)
}

// usualLimit is how many messages of each conversation a page or a new device gets, unless the client names a limit.
const usualLimit = 100

// sync gives the client everything behind f.At, and from then on what is new. If this node cannot
// read the store, it says so and keeps trying, because SDKs do not repeat a sync.
func (r *Reader) sync(f *wire.Frame) {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	r.begin(f)
	limit, syncs := cmp.Or(int(f.Limit), usualLimit), r.syncs
	if err := r.catchUp(limit); err != nil {
		r.result(f.ID, 0, err)
		if !errors.Is(err, errEnded) {
			r.k.group.Go(func() { r.keepTrying(limit, syncs) })
		}
		return
	}
	r.mu.Lock()
	at := r.at
	r.mu.Unlock()
	r.result(f.ID, at, nil)
}

// begin puts the reader at the position of a sync. The caller has the turn.
func (r *Reader) begin(f *wire.Frame) {
	fromNow := f.FromNow != 0 && f.At == 0
	if r.seeksStart = fromNow && r.began.lacksPosition; fromNow && !r.seeksStart {
		f.At = uint64(r.k.positionAt(r.began.Moment))
	}
	r.mu.Lock()
	r.at, r.behind, r.later, r.size, r.missed = store.At(f.At), true, nil, 0, true
	r.syncs++
	r.wantsRecounts, r.visits.had = f.Recount != 0 && !r.ended, r.at
	r.mu.Unlock()
	r.visitedAtSync = r.visitsGroups()
	r.revision.Store(f.Revision)
	r.follows.Store(r.knows() && f.End == 0)
	r.synced.Store(true)
	r.whole, r.resets, r.fresh = 0, resetsOf(f), f.At == 0 && f.After == 0
	if !r.fresh && f.Limit == 0 {
		r.whole = 1 // a client that names a position and no limit gets everything after it
	}
}

func headFrame(h *store.Head) *wire.Frame {
	if h.Left {
		return &wire.Frame{Type: wire.TypeLeave, Code: wire.Left, Kind: h.To.Kind, To: h.To.Name}
	}
	return &wire.Frame{
		Type: wire.TypeHead, Kind: h.To.Kind, To: h.To.Name, Seq: uint64(h.Seq), Read: uint64(h.Read), Seen: uint64(h.Seen),
		Count: uint32(h.Unread), First: uint64(h.First),
	}
}

// result answers a sync or fetch, behind the frames that belong to it.
func (r *Reader) result(id uint64, at store.At, err error) {
	f := &wire.Frame{Type: wire.TypeResult, ID: id, Code: wire.OK, At: uint64(at)}
	if err != nil {
		why := wire.ErrorOf(err, wire.Unavailable)
		f.Code, f.Text = why.Code, why.Text
	}
	r.busy.Store(false) // first, because the client may ask again as soon as it has the result
	r.queue(f)
}

// queue waits until there is space for a frame. It returns another code than None if the session has
// ended.
func (r *Reader) queue(f *wire.Frame) wire.Code {
	for {
		code := r.s.Queue(f)
		if code != wire.Overloaded {
			return code
		}
		select {
		case <-r.s.Drained():
		case <-r.s.Fenced():
			return wire.NotOwner
		}
	}
}

var errEnded = errors.New("the session has ended")

// catchUp passes on what is missing, until nothing is.
func (r *Reader) catchUp(limit int) error {
	if err := r.seekStart(); err != nil {
		return r.recordFailure(err)
	}
	for first := true; ; first = false {
		r.mu.Lock()
		if r.work.isHaltedLocked() {
			r.mu.Unlock()
			return errHalted
		}
		missed, since := r.missed, r.at
		r.missed = false
		caughtUp := !missed && r.passLaterLocked()
		r.mu.Unlock()
		switch {
		case caughtUp:
			r.marks = nil
			r.joined.Store(true)
			return nil
		case missed:
			if err := r.readNext(first, since, limit); err != nil {
				return err
			}
		default:
			select {
			case <-r.s.Drained():
			case <-r.s.Fenced():
				return errEnded
			}
		}
	}
}

// passLaterLocked passes on the changes that came while the store was read. It returns true once
// the client has everything.
func (r *Reader) passLaterLocked() bool {
	for ; len(r.later) > 0; r.later = r.later[1:] {
		if c := r.later[0]; c.At > r.at && r.pass(c) == wire.Overloaded {
			return false
		}
	}
	if r.passWaitingLocked() == wire.Overloaded {
		return false
	}
	r.behind, r.later, r.size = false, nil, 0
	r.planDeletedUsersLocked()
	r.work.caughtUpLocked()
	return true
}

// may reports whether the client's token and back end let it read a conversation.
func (r *Reader) may(to store.Address) bool {
	return to.Kind != wire.ToGroup || r.mayRead(to.Name)
}

func (r *Reader) group(name string) wire.Topic {
	return wire.Topic{Tenant: r.s.Client().Tenant, Kind: wire.TopicGroup, Name: name}
}

// followOnly makes the session follow these groups and no others. It returns true if that changed
// anything.
func (r *Reader) followOnly(groups []string) (news bool) {
	defer r.joined.Store(true)
	wanted := map[string]bool{}
	for _, name := range groups {
		wanted[name] = r.counts(name)
		if t := r.group(name); wanted[name] && !r.groups.Lasting(t) {
			r.followIfItCounts(name)
			news = news || r.groups.Lasting(t)
		}
	}
	for _, t := range r.groups.Followed() {
		if !wanted[t.Name] {
			r.groups.Unfollow(t)
			news = true
		}
	}
	return news
}
