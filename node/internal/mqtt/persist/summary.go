package persist

import (
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/store/mqttstate"
)

// summary lets a node decide by itself that no stored subscription matches a topic. It has every subscription
// whose client was answered: ../../store/mqttstate/DESIGN.md says why. Its methods are safe for concurrent use.
type summary struct {
	mu      sync.RWMutex
	filters filter.Summary // empty: the writer must be asked
	basis   basis
	loading bool         // the result of the load in progress will be valid
	late    []filter.Key // announced since that load began
}

// basis is what must stay the same for a summary to be valid.
type basis struct {
	incarnation wire.Incarnation // other nodes announce nothing to one that has ended
	writer      wire.NodeID      // another one may find another database
}

const (
	// maxLate bounds summary.late. A load that meets more is repeated.
	maxLate = 1 << 20
	// stampEvery is how often a node asks whether the stored filters have changed.
	stampEvery = time.Second
	// restPerByte spaces the loads of a large summary, for each of which the writer visits all filters.
	restPerByte = 50 * time.Microsecond
)

func (s *summary) add(keys []filter.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.filters.Add(keys)
	s.loading = s.loading && len(s.late)+len(keys) <= maxLate
	if s.loading {
		s.late = append(s.late, keys...)
	}
}

// drop also voids the load in progress.
func (s *summary) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.filters, s.loading = nil, false
}

func (s *summary) beginLoad() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loading = true
}

// endLoad takes the result of a load, which is empty after a failure, and reports whether it is in use now.
func (s *summary) endLoad(filters filter.Summary, b basis) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	valid := s.loading && len(filters) > 0
	if valid {
		filters.Add(s.late)
		s.filters, s.basis = filters, b
	}
	s.loading, s.late = false, nil
	return valid
}

func (s *summary) validOn(b basis) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.filters) > 0 && s.basis == b
}

func (s *summary) excludes(b basis, t mqttstate.Topic) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.basis == b && s.filters.Excludes(t.Tenant, t.Name)
}

func (st *Store) basis() basis { return basis{st.cfg.Cluster.Leased(), st.cfg.Coordinator.Writer()} }

// needless reports whether this node knows that a job would store nothing. WebhookQueues are left to the writer,
// because AwaitWebhookQueues does not wait until their filters are announced.
func (st *Store) needless(j *job) bool {
	if !j.optional() {
		return false
	}
	t := j.topic()
	return st.summary.excludes(st.basis(), t) && len(st.cfg.WebhookQueues.matching(t.Tenant, t.Name)) == 0
}

// summaryLoader loads the node's summary, and renews it so that it forgets the subscriptions that have ended.
// One goroutine owns it.
type summaryLoader struct {
	st         *Store
	introduced wire.Incarnation // all nodes know it
	stamp      mqttstate.Stamp  // of the last load
	nextStamp  time.Duration
	nextLoad   time.Duration
}

func (l *summaryLoader) run() {
	st := l.st
	for clock.Tick(st.ctx, maintenanceTick) {
		b := st.basis()
		switch {
		case b.incarnation == 0 || b.writer == 0:
			st.summary.drop()
		case l.introduced != b.incarnation && !st.introduce(b.incarnation):
		default:
			l.introduced = b.incarnation
			if !st.summary.validOn(b) || l.outdated() {
				l.load(b)
			}
		}
	}
}

// outdated reports whether it is time to replace the summary.
func (l *summaryLoader) outdated() bool {
	now := clock.Now()
	if now < l.nextStamp {
		return false
	}
	l.nextStamp = now + stampEvery
	r, err := l.st.askOnce(l.st.ctx, &question{Stamp: true})
	if err != nil {
		return false
	}
	if r.Stamp.Copy != l.stamp.Copy { // the database may have been set back
		l.st.summary.drop()
		return true
	}
	return r.Stamp != l.stamp && now >= l.nextLoad
}

func (l *summaryLoader) load(b basis) {
	l.st.summary.beginLoad()
	r, err := l.st.askOnce(l.st.ctx, &question{Summary: true})
	if err != nil {
		l.st.summary.endLoad(nil, b)
		clock.Sleep(l.st.ctx, stampEvery)
		return
	}
	if l.st.summary.endLoad(r.Summary, b) {
		l.stamp, l.nextLoad = r.Stamp, clock.Now()+time.Duration(len(r.Summary))*restPerByte
	}
}
