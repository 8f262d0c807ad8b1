package coordinator

import (
	"context"
	"log/slog"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// An id of a kind gets its jobs also without Sync. The node then starts the Worker itself, on a Reader of its own that
// passes on nothing but jobs. So the session's groups and its live messages work as in any session without a sync.

// hasQueues reports whether all nodes know the rows of store/queue.go.
func (k *Coordinator) hasQueues() bool {
	return k.cfg.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel
}

// IsOfKind reports whether the stored direct messages to an id are jobs because of its name.
func (k *Coordinator) IsOfKind(id wire.ClientID) bool {
	_, ofKind := k.cfg.Table.IDKinds().Of(id)
	return ofKind && id.ID == id.User() && k.hasQueues()
}

// CheckOfKind returns nil for an id of a kind. Before it refuses another one, it makes sure that this node's table is current.
func (k *Coordinator) CheckOfKind(ctx context.Context, id wire.ClientID) *wire.Error {
	if k.IsOfKind(id) {
		return nil
	}
	switch err := k.cfg.Quorum.Refresh(ctx); {
	case err != nil:
		return wire.Errorf(wire.Unavailable, "the id's kind could not be looked up: %v", err)
	case !k.hasQueues():
		return wire.Errorf(wire.Refused, "ids have queues only when all nodes have this release: finish the upgrade")
	case !k.IsOfKind(id):
		return wire.Errorf(wire.Offline, "no kind that has been declared matches this id")
	}
	return nil
}

// takesJobs reports whether a user is an id of a kind, or has a queue and stands for no person or device.
func (k *Coordinator) takesJobs(ask store.Asking, user wire.ClientID) (bool, error) {
	if ofKind := k.IsOfKind(user); ofKind || !k.hasQueues() {
		return ofKind, nil
	}
	queue, err := store.ReadQueue(ask, user)
	return queue != nil && !queue.ForUser, err
}

// ExpectsJobs reports whether a new session without a sync should get a Worker at once. Otherwise its first job brings one.
func (k *Coordinator) ExpectsJobs(id wire.ClientID) bool {
	if k.driver.Exists() && k.hasQueues() {
		return k.IsOfKind(id)
	}
	k.jobsDeferred.Store(true)
	return false
}

// ServeJobs is Work for a session without a sync. A holder that does not ask has finished each job once that is in its queue.
func (k *Coordinator) ServeJobs(s WorkSession, asks bool) *Worker {
	terms := WorkTerms{MaxAttempts: handover.NoAttemptLimit, onlyJobs: true, unasked: !asks}
	w := k.Work(&jobSession{s, asks}, noGroups{}, terms)
	select {
	case <-s.Fenced(): // Closed may have come first
		k.closed(w.r)
	default:
	}
	return w
}

// giveAsJob reports whether the open session of an id gets a direct message through its Worker, or the id's next session does.
func (k *Coordinator) giveAsJob(l *routing.Incarnation, id wire.ClientID, c *live) bool {
	if c.Kind != store.Queued && !k.IsOfKind(id) && !k.servesJobs(id) {
		return false
	}
	open, _ := l.Holders(id)
	return open == nil || k.clients.ServeJobs(open)
}

// servesJobs reports whether an id has a Worker without a sync. An id without a kind gets one for an alarm, if it once had Sync.
func (k *Coordinator) servesJobs(id wire.ClientID) bool {
	return slices.ContainsFunc(k.readersOf(id), func(r *Reader) bool { return sessionOf(r) != r.s && r.s.Client() == id })
}

// Handled notes that an id without a Worker has handled a direct message. That leaves the read marks alone. It does not block.
func (k *Coordinator) Handled(s Session, name store.JobName) {
	if !k.hasQueues() {
		return
	}
	k.Do(store.FinishOp(s.Client(), store.Finished{JobName: name, Unmarked: true}), stateTimeout, func(_ store.Answer, why *wire.Error) {
		if why != nil {
			k.log.Write(slog.LevelWarn, "handled", "a stored message has been handled, and still counts as waiting", "client", s.Client().String(), "err", why)
		}
	})
}

// jobSession is a session as the Reader of such a Worker sees it.
type jobSession struct {
	WorkSession

	asks bool
}

// sessionOf returns the gateway's session of a Reader.
func sessionOf(r *Reader) Session {
	if s, ok := r.s.(*jobSession); ok {
		return s.WorkSession
	}
	return r.s
}

func (s *jobSession) Queue(f *wire.Frame) wire.Code {
	user := s.Client().User()
	isJob := f.Type == wire.TypeDeliver && f.Kind == wire.ToClient && f.To == user && f.Code != wire.Gone && f.Imported == 0 &&
		(f.Seq == 0 || store.UserOf(f.From) != user)
	if !isJob && (f.Type != wire.TypeReset || !s.asks) {
		return wire.None
	}
	if s.asks {
		f.Handover = handover.Work
	}
	return s.WorkSession.Queue(f)
}

func (s *jobSession) QueueShared(f *wire.Shared) wire.Code { return s.Queue(new(*f.Frame())) }

func (s *jobSession) QueueCorked(f *wire.Shared, _ *ownership.Cork) wire.Code {
	return s.QueueShared(f)
}

func (*jobSession) CaughtUp()                       {}
func (*jobSession) ListStored(*ownership.Multicast) {}
func (*jobSession) ReportLoss()                     {}

// noGroups implements Groups for a Reader that may read none.
type noGroups struct{}

func (noGroups) Join(wire.Topic, func(*wire.Error)) bool        { return true }
func (noGroups) Leave(wire.Topic)                               {}
func (noGroups) Follow(wire.Topic)                              {}
func (noGroups) Unfollow(wire.Topic)                            {}
func (noGroups) Lasting(wire.Topic) bool                        { return false }
func (noGroups) Followed() []wire.Topic                         { return nil }
func (noGroups) Topics() []wire.Topic                           { return nil }
func (noGroups) MayRead(string) bool                            { return false }
func (noGroups) CountsSelfMade(string, bool) bool               { return false }
func (noGroups) NeedsConsent(string) bool                       { return false }
func (noGroups) AskConsent(context.Context, string) *wire.Error { return nil }
