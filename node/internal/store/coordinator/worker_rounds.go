package coordinator

import (
	"context"
	"errors"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// This file begins and ends the rounds of a Worker.

// nextRound says when a halted Worker goes on.
type nextRound struct {
	never    bool        // the messages are left to the next holder
	timer    *time.Timer // sets due; nil: none runs
	due      bool        // it begins as soon as the store has the marks
	starting bool        // its goroutine waits for the Reader's turn
}

// errHalted ends the Reader's part of a round.
var errHalted = errors.New("the round of stored messages is over")

// Work gives a holder the unread messages of its user, and from then on what is new. The holder asks before each one.
// With maxAttempts 0, a message that fails and all later ones wait for the next holder. Work does not block.
//
// It does not count as the session's one query, because the handler may read the history during its backlog.
func (k *Coordinator) Work(s WorkSession, groups Groups, maxAttempts int) *Worker {
	r := k.ReaderOf(s, groups)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.work == nil {
		r.work = &Worker{r: r, s: s, maxAttempts: maxAttempts, halted: true, next: nextRound{due: true}}
		r.behind = true
		r.work.beginRoundIfDueLocked()
	}
	return r.work
}

func (w *Worker) isHaltedLocked() bool { return w != nil && w.halted }

// letsLivePassLocked reports whether live messages may overtake the stored ones, because those wait for a retry.
func (w *Worker) letsLivePassLocked() bool {
	return w != nil && w.round > 0 && (w.halted || w.retrying)
}

// stopLocked ends the round. No job may be running.
func (w *Worker) stopLocked() {
	if w.phase == asked {
		w.answerLocked(wire.Unavailable, 0)
	}
	for _, j := range w.jobs {
		if j.visit != nil {
			w.r.visits.insert(j.visit)
		}
	}
	w.halted, w.phase, w.jobs, w.ahead, w.record.reserved = true, waiting, nil, 0, 0
	w.r.behind, w.r.missed = true, true
	if w.next.timer != nil {
		w.next.timer.Stop()
	}
	w.saveLocked()
}

// leaveLocked ends the last round.
func (w *Worker) leaveLocked() {
	w.next.never = true
	w.stopLocked()
}

// haltLocked ends the round, and has the next one begin after a pause.
func (w *Worker) haltLocked(pause time.Duration) {
	w.stopLocked()
	w.next.timer = time.AfterFunc(pause, func() {
		w.r.mu.Lock()
		defer w.r.mu.Unlock()
		w.next.due = w.halted && !w.next.starting
		w.beginRoundIfDueLocked()
	})
}

// retryLocked follows an operator's wish to try a message again, which only a new round can bring.
func (w *Worker) retryLocked() {
	if w != nil {
		w.outdated = true
		w.endRoundIfDueLocked()
	}
}

func (w *Worker) endRoundIfDueLocked() {
	if w.phase != running && (w.outdated || !w.halted && w.complete && len(w.jobs) == 0) {
		w.haltLocked(0)
	}
}

func (w *Worker) beginRoundIfDueLocked() {
	if w.next.due && !w.next.never && !w.record.saving {
		w.next.due, w.next.starting = false, true
		w.r.k.group.Go(w.runRound)
	}
}

// runRound sends the messages that have waited. Live messages follow them, or the first failure.
func (w *Worker) runRound() {
	defer w.s.CaughtUp()
	if syncs, err := w.beginRound(); err == nil {
		w.r.keepTrying(usualLimit, syncs)
	}
}

// beginRound returns Reader.syncs if the Reader is to send what follows the read marks.
func (w *Worker) beginRound() (syncs int, err error) {
	r := w.r
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	r.begin(&wire.Frame{After: 1}) // without a limit, also if the store is still empty
	r.mu.Lock()
	w.round++
	w.halted, w.next.starting = w.next.never, false
	w.outdated, w.retrying, w.complete, w.lastSent = false, false, false, 0
	reset := &wire.Frame{Type: wire.TypeReset, Count: w.round}
	r.mu.Unlock()
	if r.queue(reset) != wire.None {
		return 0, errEnded
	}
	for {
		if err = w.sendRetries(); err == nil {
			err = r.moveToMarks()
		}
		if err == nil || errors.Is(err, errHalted) || errors.Is(r.recordFailure(err), errEnded) || !clock.Sleep(r.k.ctx, retryAfter) {
			return r.syncs, err
		}
	}
}

// sendRetries reads the id's rows. If an operator wants messages tried again, it sends these and returns errHalted: they
// are older than the read marks, so they get a round of their own.
func (w *Worker) sendRetries() error {
	r := w.r
	removed, stop := r.watchRemovals()
	defer stop()
	work, err := w.load()
	if err != nil || len(work.Retries) == 0 {
		return err
	}
	for _, m := range work.Retries {
		done := m.Op(store.Retried, w.s.Client())
		reply, err := r.askForPage(store.OneMessageQuery(&done))
		if err != nil {
			return err
		}
		if len(reply.Changes) == 0 || reply.Changes[0].Gone || !r.may(m.With) { // nothing is left to try
			r.mu.Lock()
			w.record.add(done)
			r.mu.Unlock()
			continue
		}
		c := &reply.Changes[0]
		c.At, c.Streamed = m.At, false // a streamed message has the position of its end
		if err := r.queueStored(c, removed, 0); err != nil {
			return err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	w.complete = true
	w.endRoundIfDueLocked()
	return errHalted
}

// load reads the id's rows. The attempts count only in the first round: from then on, this Worker knows them best.
func (w *Worker) load() (store.Work, error) {
	k := w.r.k
	ctx, done, err := k.admit(k.admission.syncs)
	if err != nil {
		return store.Work{}, err
	}
	defer done()
	if err := k.learnOfStore(ctx); err != nil {
		return store.Work{}, err
	}
	work, err := store.ReadWork(k.asking(ctx), w.s.Client())
	if err != nil {
		return work, err
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if !w.loaded {
		w.loaded, w.begun, w.failures = true, work.Reserved, work.Failures
		w.record.former, w.record.stored = work.Holder, work.Attempts
		w.record.stored.Failures = withoutFailureOf(work.Failures, 0)
	}
	if len(work.Retries) == 0 && w.retrying { // an earlier try of this round has sent some
		w.complete = true
		w.endRoundIfDueLocked()
		return work, errHalted
	}
	w.retrying = len(work.Retries) > 0
	return work, nil
}

// asking returns a function that reads the current state of the store.
func (k *Coordinator) asking(ctx context.Context) store.Asking {
	return func(q store.Query) (store.Reply, error) { return k.read(ctx, q) }
}
