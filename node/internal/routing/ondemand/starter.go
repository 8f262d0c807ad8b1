package ondemand

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

const (
	// OpenTimeout limits the start of an id in its instance.
	OpenTimeout = 30 * time.Second
	// dialTimeout is how long a silent instance delays a start.
	dialTimeout = 2 * time.Second
	maxStarts   = 16 << 10
)

// Config is what a Starter works with. Every field is required.
type Config struct {
	Table Table
	Dial  func(context.Context, raftfsm.Route) (net.Conn, error) // opens a stream to a holder
}

// Table is this node's copy of the state machine; *raftfsm.FSM implements it.
type Table interface {
	Devices(user wire.ClientID, buf []raftfsm.Device) []raftfsm.Device
	IDKinds() raftfsm.IDKinds
	FeatureLevel() uint32
}

// Starter starts ids for the callers at one node. Its methods are safe for concurrent use.
type Starter struct {
	cfg   Config
	ctx   context.Context
	tasks work.Group

	mu       sync.Mutex
	starts   map[string]*start
	loads    recent.Map[wire.Epoch, *load]     // by the epoch of the instance's own id
	failed   recent.Map[string, failures]      // by id
	released recent.Map[string, time.Duration] // the last ReleaseIdle, by prefix
}

// start is shared by all who call an id at the same time.
type start struct {
	first Request // has Start, Wakes and By of the call that began it
	done  chan struct{}
	route raftfsm.Route
	why   *wire.Error
}

// New returns a Starter that works until ctx ends. The caller must also call Run.
func New(ctx context.Context, cfg Config) *Starter {
	s := &Starter{cfg: cfg, ctx: ctx, starts: map[string]*start{}}
	s.loads.Limit, s.failed.Limit, s.released.Limit = 4*raftfsm.MaxDevices, maxStarts, maxStarts
	return s
}

// Run returns when the context given to New has ended, and all starts have.
func (s *Starter) Run() {
	<-s.ctx.Done()
	s.tasks.Wait()
}

var (
	errNoKind = wire.Errorf(wire.Offline, "nobody holds this id")
	errAgain  = wire.Errorf(wire.NotReady, "the id has not been started yet")
	errFull   = wire.Errorf(wire.Overloaded, "every instance has as many ids of this kind as it may")
)

// Start has an instance open an id, and returns its route. It stops waiting with ctx or a value from stop.
// by is Request.By.
//
//	Offline   the id is of no kind that starts on demand
//	NotReady  look the id up again, and start it if nobody holds it
//
// Other errors are for the id's callers.
func (s *Starter) Start(ctx context.Context, id wire.ClientID, by string, stop <-chan struct{}) (raftfsm.Route, *wire.Error) {
	kind, ok := s.openedBy(id)
	if !ok {
		return raftfsm.Route{}, errNoKind
	}
	if why := s.awaitInstance(ctx, kind, stop); why != nil {
		return raftfsm.Route{}, why
	}
	st := s.join(kind, Request{Start: id.ID, By: by})
	route, why := s.await(ctx, st, stop)
	switch {
	case why == errNoKind: // the last instance has just gone, or the start was one for stored messages
		why = errAgain
	case why == errFull && st.first.Wakes, why == errShareUsed && st.first.By != by: // this caller's own start may get a place
		why = errAgain
	}
	return route, why
}

// await returns the outcome of a start, which may be nil.
func (s *Starter) await(ctx context.Context, st *start, stop <-chan struct{}) (raftfsm.Route, *wire.Error) {
	if st != nil {
		select {
		case <-st.done:
			return st.route, st.why
		case <-stop:
		case <-ctx.Done():
		}
	}
	return raftfsm.Route{}, errAgain
}

// join returns the running start of an id or a new one, and nil if there can be none now.
func (s *Starter) join(kind raftfsm.IDKind, q Request) *start {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.starts[q.Start]; st != nil || len(s.starts) >= maxStarts {
		return st
	}
	st := &start{first: q, done: make(chan struct{}), why: errAgain}
	if !s.tasks.Go(func() { s.run(kind, st) }) {
		return nil
	}
	s.starts[q.Start] = st
	return st
}

func (s *Starter) run(kind raftfsm.IDKind, st *start) {
	ctx, cancel := context.WithTimeout(s.ctx, 2*OpenTimeout)
	defer cancel()
	instances := s.onDemandInstances(kind)
	if st.first.Wakes {
		instances = s.wakingInstances(kind.Prefix)
	}
	st.route, st.why = s.place(ctx, st.first, instances)
	if st.why == errFull && !st.first.Wakes && s.Syncs(kind.Prefix) { // anybody's stored messages may have filled them with ids that are idle now
		s.ReleaseIdle(ctx, kind.Prefix)
		clock.Sleep(ctx, IdleTime)
		st.route, st.why = s.place(ctx, st.first, s.onDemandInstances(kind))
	}
	s.mu.Lock()
	delete(s.starts, st.first.Start)
	s.mu.Unlock()
	close(st.done)
}

// place offers an id to the instances of a kind, the emptiest first.
func (s *Starter) place(ctx context.Context, q Request, all []raftfsm.Device) (raftfsm.Route, *wire.Error) {
	id := wire.ClientID{ID: q.Start}
	s.refresh(ctx, all)
	failed := s.takeFailures(id.ID)
	all = failed.untried(all)
	why, busy := errNoKind, false
	for len(all) > 0 {
		i, l := s.reserve(all, len(failed.at) == maxFailures-1)
		at := all[i].Route
		all = slices.Delete(all, i, i+1)
		q.Others = busy || len(all) > 0 && len(failed.at) < maxFailures-1
		reply := s.ask(ctx, at, q)
		s.settleStart(l, reply)
		switch reply.Code {
		case wire.OK:
			s.avoid(failed, at.Epoch)
			return raftfsm.Route{Client: id, Node: at.Node, Incarnation: at.Incarnation, Epoch: reply.Epoch}, nil
		case wire.AlreadyOnline:
			s.keepFailures(id.ID, failed)
			return raftfsm.Route{}, errAgain
		case wire.Unavailable:
			failed.at, failed.why = append(failed.at, at.Epoch), &wire.Error{Code: reply.Code, Text: reply.Text}
			if len(failed.at) >= maxFailures {
				return raftfsm.Route{}, failed.why
			}
		case wire.Busy: // it is better to wait for this one than to ask those that are known to fail
			busy, all = true, s.withoutFailing(all)
		case wire.Forbidden:
		case wire.Overloaded:
			if why == errNoKind {
				why = errFull
			}
		case wire.RateLimited:
			if why == errNoKind || why == errFull {
				why = errShareUsed
			}
		default:
			why = errAgain
		}
	}
	if busy {
		s.keepFailures(id.ID, failed)
		return raftfsm.Route{}, errAgain
	}
	return raftfsm.Route{}, cmp.Or(failed.why, why)
}

// ask returns an instance's reply. Without one the code is NotReady, or Forbidden for a client that only has
// the name of an instance.
func (s *Starter) ask(ctx context.Context, at raftfsm.Route, q Request) Reply {
	soon, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var reply Reply
	conn, err := s.cfg.Dial(soon, at)
	if err == nil {
		reply, err = exchange(ctx, conn, q)
	}
	switch {
	case err == nil:
		return reply
	case wire.ErrorOf(err, wire.NotReady).Code == wire.Forbidden:
		return Reply{Code: wire.Forbidden}
	}
	return Reply{Code: wire.NotReady}
}
