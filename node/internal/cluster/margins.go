package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
)

// Margins says how much of the cluster may fail.
type Margins struct {
	Nodes    uint32 // as admin.ClusterStatus.MayFail
	HasZones bool
	Zone     bool // as admin.ClusterStatus.ZoneMayFail
}

const (
	marginsWait  = 250 * time.Millisecond // a node that hangs must not hold up the metrics
	marginsFresh = 2 * time.Second        // scrapes in this time share a survey
	marginsValid = 2 * time.Minute        // more than the usual time between two scrapes
)

// margins has the result of the last survey that Member.Margins began.
type margins struct {
	surveys work.Group

	mu      sync.Mutex
	running chan struct{} // closed when the present survey has ended; nil: there is none
	last    Margins
	at      time.Duration // when last was found; 0: never
}

// Margins is for the metrics. Only voters answer, because it asks all nodes. If they are slow, it returns the
// result of the call before.
func (m *Member) Margins() (_ Margins, known bool) {
	if m.Owner.Current() == nil || !slices.Contains(m.voters(), m.self.ID) { // a start must not wait for it
		return Margins{}, false
	}
	last := &m.margins
	if _, fresh := last.within(marginsFresh); !fresh {
		select {
		case <-last.refresh(m.surveyMargins):
		case <-time.After(marginsWait):
		}
	}
	return last.within(marginsValid)
}

// within returns the last result, and whether it is younger than age.
func (m *margins) within(age time.Duration) (Margins, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last, m.at != 0 && clock.Now()-m.at < age
}

// refresh begins a survey unless one is running, and returns a channel that is closed at its end.
func (m *margins) refresh(survey func() Margins) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running == nil {
		m.running = make(chan struct{})
		m.surveys.Go(func() {
			found := survey()
			m.mu.Lock()
			defer m.mu.Unlock()
			close(m.running)
			m.running, m.last, m.at = nil, found, clock.Now()
		})
	}
	return m.running
}

func (m *Member) surveyMargins() Margins {
	ctx, cancel := context.WithTimeout(context.Background(), surveyWait)
	defer cancel()
	s, nodes := m.Survey(ctx), m.Table.Nodes()
	zones := s.zones(nodes)
	if m.Lease.Left(clock.Now()) <= 0 {
		return Margins{HasZones: len(zones) > 0}
	}
	return Margins{Nodes: s.mayFail(), HasZones: len(zones) > 0, Zone: s.zoneMayFail(nodes, zones)}
}
