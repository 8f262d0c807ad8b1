package embedded

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// State is the stored conversations of one member, on its disk. Each member applies the same
// entries of a log and so has the same state.
//
// The state does not sync its writes, because the log has them. After a crash it goes on from
// Index, and gets the later entries once more. One goroutine may apply. Any goroutine may read.
type State struct {
	db        *pebble.DB
	fs        *guardedFS
	cache     *pebble.Cache
	heads     heads
	rosters   rosterCache
	orders    store.Orders[hash]
	ages      store.Ages
	mqttState *mqttstate.State

	skips     *skips
	trimmer   trimmer
	longLists map[hash]bool // the users with a rowList; owned by the goroutine that applies
	pending   *pebble.Batch // is read in place of db, see indexer.result

	// senders has those that stored messages lately. It saves 3 of the 11 µs that a message takes.
	senders recent.Map[uint64, store.Latest] // owned by the goroutine that applies, like the next two
	usages  recent.Map[string, store.Usage]  // the rows of the tenants that did
	counted bool                             // the state is known to have rowUpgraded
	// positions finds the latest messages in the tail, without a search of the index. It has the same owner.
	positions  recent.Map[store.Place[hash], store.At]
	cached     rowCache
	attributes attributeCache

	// publishing is held from before a batch's rows can be read until the tail has its changes. It is
	// taken before mu.
	publishing sync.Mutex

	mu sync.RWMutex // held by the goroutine that applies when it changes progress
	progress
	tail  store.Tail    // up to last
	begun atomic.Uint64 // the last entry of which something may be in db
	freed atomic.Bool   // another compaction would gain nothing, see Free

	garbage atomic.Uint64 // of the batches since the last compaction of Free began
	whole   sync.Mutex    // held while db has only a part of an entry, see large_loads.go

	tightUntil atomic.Int64  // by clock.Now, see Free
	unflushed  atomic.Uint64 // bytes that were applied since the last flush
	scanned    atomic.Uint64 // rows that were read from ranges, by which tests judge the cost of a query

	checked   *pebble.Snapshot // after the last Check; nil: it was compared
	checkedAt uint64
}

// progress is the row that says how far the state has come.
type progress struct {
	index      uint64 // of the last applied entry
	last       store.At
	first      store.At // every change up to here has expired
	pushed     store.At // the webhook has heard of everything up to here
	generation uint16
	renewal    uint16           // the highest Seq of a Renew
	format     uint8            // has a row of its own, see format.go
	timeline   store.Timeline   // has a row of its own, too
	versions   raftfsm.Versions // see versions.go
}

// Rows of the state:
//
//	l at → change                     all changes
//	c conversation seq at → summary   its changes, with its last message then: see indexValue
//	s sender → [time] id at           the latest message of each sender
//	u user conversation → membership  the conversations of each user
//	g group user → name               the members of each group
//	w user group → name               the groups in which each user has written
//	r scope → rules                   how long to keep messages
//	f from → after seq changes        the timelines of the store
//	d conversation → seq at           its last deletion
//	p user group joined → span        memberships that have ended
//	q group until user → joined       those spans that are open
//	n tenant → bytes messages quota   see Usage
//	t → time                          when the state took format 3
//	x key → value                     a row of the MQTT state
//	o namespace key → size at place value  a store.Attribute
//	h user → unread                   the total of a long list, see lists.go
//	k user conversation → entry       its direct conversations
//	i user ^at → conversation         their order
//	e user group                      its groups
//	m tenant name                     the groups of each tenant, see rooms.go
//	j → key                           the last row that an op of kind Index has looked at
//	P → index count                   a part of the next entry is applied, see large_loads.go
//	a → progress
//	V → format versions               sorts before a, so checksums of all releases leave it out
//
// Each kind must be listed in rowFormats.
const (
	rowChange     = 'l'
	rowIndex      = 'c'
	rowSender     = 's'
	rowMembership = 'u'
	rowMember     = 'g'
	rowWritten    = 'w'
	rowRules      = 'r'
	rowTimeline   = 'f'
	rowDeletion   = 'd'
	rowSpan       = 'p'
	rowOpenSpan   = 'q'
	rowUsage      = 'n'
	rowUpgraded   = 't'
	rowMQTTState  = 'x'
	rowAttribute  = 'o'
	rowList       = 'h'
	rowListEntry  = 'k'
	rowRank       = 'i'
	rowListGroup  = 'e'
	rowRoom       = 'm'
	rowIndexed    = 'j'
	rowPartial    = 'P'
	rowProgress   = 'a'
	rowFormat     = 'V'
)

// StateConfig says how to open a State. Every field is required.
type StateConfig struct {
	Dir string
	FS  vfs.FS
	Log *slog.Logger
	// Fatal gets damage that is found in the background. The state must be closed then.
	Fatal func(error)
}

// Pebble counts its two memory tables against the cache. With cacheBytes beside them, and with
// Bloom filters, BenchmarkUsersAway is three times as fast.
const (
	memTableBytes = 32 << 20
	cacheBytes    = 16 << 20
)

// OpenState opens a folder, or makes it.
func OpenState(cfg StateConfig) (*State, error) {
	c := pebble.NewCache(2*memTableBytes + cacheBytes) // the database has a reference, too
	s := &State{fs: guard(cfg), cache: c, senders: recent.Map[uint64, store.Latest]{Limit: 1 << 16}}
	s.usages.Limit, s.positions.Limit, s.cached.rows.Limit = 1<<10, 1<<12, cachedRows
	s.attributes.Limit = cachedAttributes
	s.skips, s.trimmer.searched.Limit = newSkips(), 1<<10
	s.trimmer.marksCut.Limit = 1 << 16
	o := &pebble.Options{
		FS: s.fs, Cache: c, DisableWAL: true, FormatMajorVersion: pebbleFormat,
		MemTableSize: memTableBytes, Logger: newLogger(cfg),
		EventListener: &pebble.EventListener{DataCorruption: func(i pebble.DataCorruptionInfo) {
			cfg.Fatal(fmt.Errorf("%w: %s: %v; %s", store.ErrDamaged, i.Path, i.Details, raftgroup.Advice))
		}, FlushEnd: func(pebble.FlushInfo) { s.unflushed.Store(0) }},
	}
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10) // all levels inherit it
	o.Experimental.ValueSeparationPolicy = s.blobPolicy
	o.EventListener.BlobFileRewriteBegin = func(i pebble.BlobFileRewriteInfo) { s.fs.rewriteBegins(blobPath(cfg, i.Input.DiskFileNum)) }
	unusable := func(err error) error {
		if errors.Is(err, wire.ErrNewer) {
			return fmt.Errorf("the stored conversations in %s cannot be used: %w", cfg.Dir, err)
		}
		if hasOtherCause(err) {
			return fmt.Errorf("the stored conversations in %s cannot be opened: %w; %s", cfg.Dir, err, freeDisk)
		}
		return fmt.Errorf("the stored conversations in %s cannot be used: %w; %s", cfg.Dir, asDamage(err), raftgroup.Advice)
	}
	err := checkPebbleFormat(cfg.FS, cfg.Dir)
	if err == nil {
		err = checkWritable(cfg.FS, cfg.Dir)
	}
	if err == nil {
		err = checkBlobsPresent(cfg)
	}
	if err == nil {
		s.db, err = pebble.Open(cfg.Dir, o)
	}
	if err != nil {
		c.Unref()
		return nil, unusable(err)
	}
	if s.progress, err = s.readProgress(); err != nil {
		return nil, errors.Join(unusable(err), s.Close())
	}
	if s.mqttState, err = mqttstate.Load(mqttStateRows{s}); err != nil {
		return nil, errors.Join(unusable(err), s.Close())
	}
	if err := s.loadLongLists(); err != nil {
		return nil, errors.Join(unusable(err), s.Close())
	}
	s.heads.begin(s.last)
	return s, nil
}

// readProgress reads what batch.commit wrote.
func (s *State) readProgress() (progress, error) {
	format, err := s.readFormat()
	if err != nil {
		return progress{}, err
	}
	timeline, err := s.readTimeline(0, true)
	if err != nil {
		return progress{}, err
	}
	b, err := s.get([]byte{rowProgress}) // no row counts as zeros
	if b != nil && len(b) != 5*8 {
		err = store.ErrDamaged
	}
	if err != nil {
		return progress{}, err
	}
	versions, err := s.readVersions(b == nil)
	return progress{
		index: number(b, 4), last: store.At(number(b, 3)), first: store.At(number(b, 2)), pushed: store.At(number(b, 1)),
		generation: uint16(number(b, 0)), renewal: uint16(number(b, 0) >> 16), format: format, timeline: timeline,
		versions: versions,
	}, err
}

// logger takes the messages of Pebble.
type logger struct {
	StateConfig
	seldom *rate.Sometimes // on a full disk, Pebble repeats a failed write without a pause
}

func newLogger(cfg StateConfig) logger { return logger{cfg, &rate.Sometimes{Interval: time.Minute}} }

func (logger) Infof(string, ...any) {} // files that come and go
func (l logger) Errorf(format string, args ...any) {
	l.seldom.Do(func() { l.Log.Warn("stored conversations", "err", fmt.Sprintf(format, args...)) })
}

func (l logger) Fatalf(format string, args ...any) {
	l.Fatal(fmt.Errorf("stored conversations: "+format, args...))
}

// now returns how far the state has come.
func (s *State) now() progress {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.progress
}

// Index returns the last log entry that the state has.
func (s *State) Index() uint64 { return s.now().index }

// Last returns the last change.
func (s *State) Last() store.At { return s.now().last }

// Flush returns once everything that was applied is on the disk.
func (s *State) Flush() error {
	done, err := s.db.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-s.fs.alive.Done(): // Pebble repeats a failed flush forever
		return context.Cause(s.fs.alive)
	}
}

// Size returns the bytes that the state takes on the disk, or will after its next flush. Pebble
// counts the local files with payloads from zero after each start, so the sum of all such files
// takes their place.
func (s *State) Size() uint64 { return s.sizeOf(s.db.Metrics()) }

func (s *State) sizeOf(m *pebble.Metrics) uint64 {
	return m.DiskSpaceUsage() - m.BlobFiles.Local.LiveSize + m.BlobFiles.LiveSize + s.unflushed.Load()
}

// flushWithin lets the next start notice a log that has lost its end: the state has entries then
// that the log lacks. Raft takes such a log for one that a crash cut short.
func (s *State) flushWithin(d time.Duration) {
	done, err := s.db.AsyncFlush()
	if err != nil {
		return
	}
	select {
	case <-done:
	case <-time.After(d):
	}
}

// Close closes the state. What was not flushed is applied again after the next start.
func (s *State) Close() (err error) {
	defer func() {
		if p := recover(); p != nil { // a read that panicked over damage has left its iterator open
			err = fmt.Errorf("close the stored conversations: %v", p)
		}
	}()
	s.fs.end(errClosing)
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.cache.Unref()
	return errors.Join(s.dropCheckLocked(), s.db.Close())
}

func (s *State) dropCheckLocked() error {
	snap := s.checked
	if s.checked = nil; snap == nil {
		return nil
	}
	return snap.Close()
}

// Apply applies the ops of one log entry, all or none, and returns an answer for each. It does
// nothing for an entry that the state has already, and returns no answers.
func (s *State) Apply(index uint64, at time.Time, ops []store.Op) ([]store.Answer, error) {
	if index <= s.index {
		return nil, nil
	}
	if hasTooManyLoads(ops) {
		return s.applyLoadsFirst(index, at, ops)
	}
	b := s.newBatch(index, at, ops)
	defer b.b.Close()
	return s.applyBatch(b)
}

func (s *State) newBatch(index uint64, at time.Time, ops []store.Op) *batch {
	b := &batch{Txn: store.NewTxn(ops, conversation, hashOfUser), ops: ops, s: s, b: s.db.NewBatch(), progress: s.progress, gone: map[store.At]bool{}}
	b.Time, b.Last, b.Generation, b.index = at, s.last, s.generation, index
	b.format = max(b.format, store.FormatOf(ops))
	b.Remembers, b.Defers, b.IgnoresMarks = b.format >= store.Format3, b.format >= store.Format7, b.format >= store.Format10
	b.Floor, b.ReadAttribute = s.timeline.Seq, b.readAttribute
	return b
}

func (s *State) applyBatch(b *batch) ([]store.Answer, error) {
	if err := b.load(); err != nil {
		return nil, err
	}
	answers := make([]store.Answer, len(b.ops))
	for i := range b.ops {
		a, err := b.apply(i)
		if err != nil {
			return nil, err
		}
		answers[i] = a
	}
	s.begun.Store(b.index)
	s.publishing.Lock()
	defer s.publishing.Unlock()
	if err := b.ApplyMQTTState(s.mqttState, mqttStateRows{s}, answers, b.finishWith); err != nil {
		return nil, err
	}
	s.unflushed.Add(uint64(b.b.Len()))
	s.heads.put(b.Tops, b.last)
	s.rosters.note(b.memberChanges)
	s.recordUsage(&b.tally)
	s.learnImports(b)
	for _, user := range b.lists {
		s.longLists[user] = true
	}
	s.noteGarbage(b)
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.first > s.first {
		s.tail.Clear() // it may have changes that have expired
	}
	s.progress = b.progress
	if b.check {
		err := s.dropCheckLocked()
		if s.checked, s.checkedAt = s.db.NewSnapshot(), b.index; err != nil {
			return nil, err
		}
	}
	for at, deleted := range b.gone {
		s.tail.Erase(at, deleted)
	}
	for at, payload := range b.Rewritten {
		s.tail.Rewrite(at, payload)
	}
	for _, at := range b.renamed {
		s.tail.Rename(at)
	}
	for _, c := range b.relinked {
		s.tail.Relink(c.At, store.Previous(c))
	}
	s.tail.Add(b.Fresh)
	return answers, nil
}

// heads has the conversations that changed lately. So most messages need no search on the disk, and
// a client that was away for a short time learns at once what changed.
type heads struct {
	mu         sync.RWMutex
	young, old map[hash]store.Top
	from, back store.At // young has every change behind from, and both together those behind back
}

// mostHeads bounds the memory: 100 bytes for each conversation, twice.
const mostHeads = 1 << 17

func (h *heads) begin(at store.At) { h.young, h.from, h.back = map[hash]store.Top{}, at, at }

// put records heads as they are after the change last. Marks bring heads that are much older.
func (h *heads) put(all map[hash]store.Top, last store.At) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.Copy(h.young, all)
	if len(h.young) >= mostHeads {
		h.old, h.back = h.young, h.from
		h.young, h.from = map[hash]store.Top{}, last
	}
}

// get returns the head of a conversation. Without one, nothing changed there behind back.
func (h *heads) get(c hash) (v store.Top, ok bool, back store.At) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if v, ok = h.young[c]; !ok {
		v, ok = h.old[c]
	}
	return v, ok, h.back
}

// top returns the head of a conversation; zero: it has no messages.
func (s *State) top(c hash) (store.Top, error) {
	if v, ok, _ := s.heads.get(c); ok {
		return v, nil
	}
	return s.findHead(c)
}

func (s *State) findHead(c hash) (store.Top, error) {
	in := key(rowIndex, []hash{c})
	k, _, err := s.row(in, after(in), true) // no row counts as zeros
	return store.Top{Seq: store.Seq(number(k, 1)), At: store.At(number(k, 0))}, err
}

func (s *State) reader() pebble.Reader {
	if s.pending != nil {
		return s.pending
	}
	return s.db
}

// row returns the first row that rows finds, or nil.
func (s *State) row(from, to []byte, back bool) (k, v []byte, err error) {
	for k, v := range s.rows(from, to, back, &err) {
		return bytes.Clone(k), bytes.Clone(v), nil
	}
	return nil, nil, err
}

// rows returns the rows from one key up to another in their order, or backwards. err tells why they
// end. A key and its value count until the next one.
func (s *State) rows(from, to []byte, back bool, err *error) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		it, failed := s.reader().NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
		if failed != nil {
			*err = failed
			return
		}
		scanned := uint64(1)
		defer func() {
			s.scanned.Add(scanned)
			*err = cmp.Or(*err, it.Close())
		}()
		ok, next := false, it.Next
		if back {
			ok, next = it.Last(), it.Prev
		} else {
			ok = it.First()
		}
		for ; ok && yield(it.Key(), it.Value()); ok = next() {
			scanned++
		}
	}
}

// get returns a value, or nil if there is no such row.
func (s *State) get(k []byte) ([]byte, error) {
	v, free, err := s.reader().Get(k)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return append([]byte{}, v...), free.Close()
}

// recentChange returns a change if that takes no look at the disk. Its Kind is 0 if it is deleted.
func (s *State) recentChange(at store.At) (c store.Change, known bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if at <= s.first {
		return c, true
	}
	if found := s.tail.Find(at); found != nil {
		return *found, true
	}
	return c, false
}

// change reads a change. It returns nil if that has expired.
func (s *State) change(at store.At) (*store.Change, error) {
	if c, known := s.recentChange(at); known {
		if c.Kind == 0 {
			return nil, nil
		}
		return new(c), nil
	}
	b, err := s.get(key(rowChange, nil, uint64(at)))
	if b == nil || err != nil {
		return nil, err
	}
	c := &store.Change{}
	err = store.DecodeChange(c, b)
	c.At = at
	return c, err
}

// leftBit marks the row of a user who has left the group. Devices that were away ask for it.
const leftBit = 1 << 7

func encodeMembership(m *store.Membership) []byte {
	b := numbers(uint64(m.Joined), uint64(m.Read), uint64(m.Seen), uint64(m.Changed))
	return append(append(b, byte(m.To.Kind)), m.To.Name...)
}

func decodeMembership(b []byte) (*store.Membership, error) {
	if len(b) < 34 {
		return nil, store.ErrDamaged
	}
	n := b[:32]
	return &store.Membership{
		To:     store.Address{Kind: wire.Kind(b[32]), Name: string(b[33:])},
		Joined: store.Seq(number(n, 3)), Read: store.Seq(number(n, 2)),
		Seen: store.Seq(number(n, 1)), Changed: store.At(number(n, 0)),
	}, nil
}

// membership returns nil if the user is not in the conversation.
func (s *State) membership(user, c hash) (*store.Membership, error) {
	return memberOf(s.get(key(rowMembership, []hash{user, c})))
}

// memberOf takes the result of reading a rowMembership.
func memberOf(b []byte, err error) (*store.Membership, error) {
	if b == nil || err != nil {
		return nil, err
	}
	m, err := decodeMembership(b)
	if err != nil || m.To.Kind&leftBit != 0 {
		return nil, err
	}
	return m, nil
}
