package coordinator

import (
	"context"
	"errors"
	"slices"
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

// WorkTerms says how a holder takes its stored messages.
type WorkTerms struct {
	MaxAttempts int // 0: a message that fails, and all later ones, wait for the next holder
	// Queue is what the store is to know of an id without a kind.
	Queue store.Queue

	onlyJobs bool // see job_session.go
	unasked  bool // likewise
}

// Work gives a holder the jobs of its id and the unread messages of its user, and from then on what is new. The holder asks
// before each one. Work does not block.
//
// It does not count as the session's one query, because the handler may read the history during its backlog.
func (k *Coordinator) Work(s WorkSession, groups Groups, terms WorkTerms) *Worker {
	r := k.ReaderOf(s, groups)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.work == nil {
		r.work = &Worker{r: r, s: s, terms: terms, halted: true, next: nextRound{due: true}}
		r.behind = true
		r.work.beginRoundIfDueLocked()
	}
	return r.work
}

// worker returns nil unless the session's holder asks before each message.
func (r *Reader) worker() *Worker {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.work
}

func (w *Worker) isHaltedLocked() bool { return w != nil && w.halted }

// letsLivePassLocked reports whether live messages may overtake the stored ones, because those wait for a retry.
func (w *Worker) letsLivePassLocked() bool {
	return w != nil && w.round > 0 && (w.halted || w.retrying)
}

// stopLocked ends the round. No job may be running or permitted.
func (w *Worker) stopLocked() {
	w.dropPermitLocked()
	if w.phase == asked {
		w.answerLocked(wire.Unavailable, 0)
	}
	for _, j := range w.jobs {
		if j.visit != nil {
			w.r.visits.insert(j.visit)
		}
	}
	w.halted, w.phase, w.jobs, w.ahead = true, waiting, nil, 0
	w.hasJobs.Store(false)
	w.record.reserved, w.record.standing = 0, standing{}
	w.endTurnLocked()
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

// restartLocked follows a change that only a new round can bring, such as an operator's wish to try a message again.
func (w *Worker) restartLocked() {
	if w != nil {
		w.outdated = true
		w.reviewPermitLocked()
		w.endRoundIfDueLocked()
	}
}

// missedChangesLocked follows when this node has missed changes, and so perhaps an operator's decision. Nothing else would
// end a pause early.
func (w *Worker) missedChangesLocked() {
	if w != nil && w.halted && w.round > 0 {
		w.restartLocked()
	}
}

// rereadLocked follows when an operator has replaced the id's rows. What the Worker knows of attempts is void then, so it
// records none before the next round has read them again.
func (w *Worker) rereadLocked() {
	w.rereads, w.past.loaded = true, false
	w.restartLocked()
}

// eachWorker calls visit under the lock of each Worker of this node.
func (k *Coordinator) eachWorker(visit func(*Worker)) {
	for _, r := range k.allReaders() {
		r.mu.Lock()
		if r.work != nil {
			visit(r.work)
		}
		r.mu.Unlock()
	}
}

func (w *Worker) endRoundIfDueLocked() {
	mayRun := w.phase == running || w.hasPermitLocked()
	if !mayRun && !w.next.never && (w.outdated || !w.halted && w.complete && len(w.jobs) == 0) {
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

// beginRound returns Reader.syncs if the Reader is to send what follows.
func (w *Worker) beginRound() (syncs int, err error) {
	r := w.r
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	r.begin(&wire.Frame{After: 1}) // without a limit, also if the store is still empty
	r.mu.Lock()
	w.round++
	w.halted, w.next.starting, r.missed = w.next.never, false, false
	w.outdated, w.retrying, w.complete, w.lastSent = false, false, false, 0
	if w.rereads {
		w.rereads, w.past = false, pastAttempts{}
	}
	reset := &wire.Frame{Type: wire.TypeReset, Count: w.round}
	r.mu.Unlock()
	if r.queue(reset) != wire.None {
		return 0, errEnded
	}
	for {
		err = w.findStart()
		if err == nil || errors.Is(err, errHalted) || errors.Is(r.recordFailure(err), errEnded) || !clock.Sleep(r.k.ctx, retryAfter) {
			return r.syncs, err
		}
	}
}

// findStart puts the Reader before the oldest message that is not finished. If an operator wants messages tried again, it
// sends these instead and returns errHalted: they are older than those that are finished, so they get a round of their own.
func (w *Worker) findStart() error {
	r := w.r
	removed, stop := r.watchRemovals()
	defer stop()
	dispatched := store.At(r.k.position.Load())
	work, retrying, err := w.load()
	if err != nil {
		return err
	}
	if retrying {
		return w.sendRetries(work.Retries, removed)
	}
	w.source.page, w.source.after = work.First, 0
	if needsReply, err := r.moveToMarks(work.Before); err != nil || needsReply {
		return err
	}
	// The node's position may lag, and the writer sends it no changes from before the session. Later ones wait in the Reader.
	upTo := max(dispatched, work.AsOf)
	r.awaitVisits(dispatched)
	if err := w.passJobs(upTo, removed); err != nil {
		return err
	}
	w.source.page = store.JobPage{}
	r.reached(upTo, false)
	return nil
}

func (w *Worker) sendRetries(retries []store.SetAsideMessage, removed *removals) error {
	for i := range retries {
		if err := w.sendRetry(&retries[i], removed); err != nil {
			return err
		}
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	w.complete = true
	w.endRoundIfDueLocked()
	return errHalted
}

// load reads the id's rows. An operator may have changed the failures since the last round.
func (w *Worker) load() (work store.Work, retrying bool, _ error) {
	k := w.r.k
	ctx, done, err := k.admit(k.admission.syncs)
	if err != nil {
		return work, false, err
	}
	defer done()
	if err := k.learnOfStore(ctx); err != nil {
		return work, false, err
	}
	if work, err = store.ReadWork(k.asking(ctx), w.s.Client()); err != nil {
		return work, false, err
	}
	w.openQueue(work.Queue)
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if !w.past.loaded {
		w.past, w.record.former = pastAttempts{loaded: true, begun: work.Reserved, doubt: work.Until}, work.Holder
	}
	if w.lastSent == 0 { // otherwise an earlier try of this round has sent some messages
		w.past.failures, w.record.stored = slices.Clone(work.Failures), work.Attempts
		w.retrying = len(work.Retries) > 0
	}
	return work, w.retrying, nil
}

// openQueue has the store treat the direct messages to an id without a kind as jobs. Until then they wait in their
// conversations, so a failure is left to the next round or holder.
func (w *Worker) openQueue(stored *store.Queue) {
	k, id := w.r.k, w.s.Client()
	if stored != nil && *stored == w.terms.Queue || w.terms.onlyJobs || id.ID != id.User() || !k.hasQueues() || k.IsOfKind(id) {
		return
	}
	k.Do(w.terms.Queue.Op(id), stateTimeout, func(store.Answer, *wire.Error) {})
}

// asking returns a function that reads the current state of the store.
func (k *Coordinator) asking(ctx context.Context) store.Asking {
	return func(q store.Query) (store.Reply, error) { return k.read(ctx, q) }
}
