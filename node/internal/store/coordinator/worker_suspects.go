package coordinator

import (
	"sync"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// When a process dies, each job that it had is a suspect. If all of them began together again, the guilty one would take
// the others with it at each attempt. So a process runs one suspect at a time. A Worker waits for its turn with a halted
// round, which lets live messages pass: the running suspect may be calling its id.
//
// Most deaths have other causes, and a process may have had thousands of jobs. So a job that has seen only one death
// waits for suspectWait at most, unless the next attempt is its last one.

const (
	suspectWait = 10 * time.Second
	// turnOffer is how long a Worker has to take its turn before the next one is offered it too.
	turnOffer = 250 * time.Millisecond
)

// suspicion is a Worker's part in that.
type suspicion struct {
	since   time.Duration // its first wait for a turn; 0: there was none
	hasTurn bool          // its first job counts as running
	alone   bool          // no other suspect was running when it began
}

// suspects has the turns of the processes that hold ids at this node. The zero value is ready.
type suspects struct {
	mu        sync.Mutex
	byProcess map[any]*turns
}

type turns struct {
	running int
	waiting map[*Worker]waitingSuspect
	offer   *time.Timer // nil before the first one
}

type waitingSuspect struct {
	at    store.At
	round *time.Timer // begins the Worker's next round
}

// takeTurnLocked reports whether the first job may begin. Otherwise it has halted the round.
func (w *Worker) takeTurnLocked(past *store.Failed) bool {
	if w.suspect.hasTurn {
		return true
	}
	if w.suspect.since == 0 {
		w.suspect.since = clock.Now()
	}
	wait := w.suspect.since + suspectWait - clock.Now()
	if past.Deaths > 1 || past.Attempts+1 >= w.terms.MaxAttempts {
		wait = retryPauses.Max
	}
	all := &w.r.k.suspects
	if w.suspect.hasTurn, w.suspect.alone = all.enter(w, wait <= 0); w.suspect.hasTurn {
		return true
	}
	w.haltLocked(wait)
	all.change(w.s.Process(), func(t *turns) { t.waiting[w] = waitingSuspect{past.At, w.next.timer} })
	return false
}

// endTurnLocked follows the end of the first job, or of its round.
func (w *Worker) endTurnLocked() {
	if w.suspect.hasTurn {
		w.suspect.hasTurn, w.suspect.alone = false, false
		w.r.k.suspects.change(w.s.Process(), func(t *turns) { t.running-- })
	}
}

func (s *suspects) enter(w *Worker, anyway bool) (entered, alone bool) {
	s.change(w.s.Process(), func(t *turns) {
		delete(t.waiting, w)
		if alone = t.running == 0; alone || anyway {
			t.running, entered = t.running+1, true
		}
	})
	return entered, alone
}

// forget follows the end of a Worker's session.
func (s *suspects) forget(w *Worker) {
	if w.suspect.since != 0 {
		s.change(w.s.Process(), func(t *turns) { delete(t.waiting, w) })
	}
}

// change calls f, and then offers a turn that is free to the oldest job.
func (s *suspects) change(process any, f func(*turns)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byProcess == nil {
		s.byProcess = map[any]*turns{}
	}
	t := s.byProcess[process]
	if t == nil {
		t = &turns{waiting: map[*Worker]waitingSuspect{}}
		s.byProcess[process] = t
	}
	if f(t); t.offer != nil {
		t.offer.Stop()
	}
	switch {
	case t.running > 0:
	case len(t.waiting) == 0:
		delete(s.byProcess, process)
	default:
		t.offerTurn()
		t.offer = time.AfterFunc(turnOffer, func() { s.change(process, func(*turns) {}) })
	}
}

func (t *turns) offerTurn() {
	var oldest *Worker
	for w, one := range t.waiting {
		if oldest == nil || one.at < t.waiting[oldest].at {
			oldest = w
		}
	}
	t.waiting[oldest].round.Reset(0)
	delete(t.waiting, oldest)
}
