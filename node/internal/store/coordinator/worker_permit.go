package coordinator

import (
	"context"
	"slices"

	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// Each question of a guest costs a round trip, which is far longer than a fast handler takes. So such a holder gets a permit for
// the jobs that are reserved. It begins them in order without asking, and reports each with Begun and End.
//
// A permit belongs to a question that is granted, and grows with the reservation. Only the holder can end it: with its
// next question, with an End that has a code, or with Waive, for which the Worker may ask. All its reports precede that step.
//
// Invariant: until then, a permitted job counts as possibly running. It stays reserved and in Worker.jobs, its round goes on,
// and the end of the session counts an attempt at it. So no clock decides whether a job can be cancelled.

// permitFrom is the value of Worker.ahead from which a holder gets permits. A slower handler would gain little, and
// after its holder's death, only the job that has run counts an attempt.
const permitFrom = store.MaxReserved/2 - 1

// permit is what the holder may begin without asking.
type permit struct {
	question uint64   // 0: there is none, and none can be given
	upTo     store.At // the last job that it has
	revoked  bool     // the holder has been asked to waive it

	progress chan struct{} // closed at the next report; nil: no commit waits
}

func (p *permit) noteProgress() {
	if p.progress != nil {
		close(p.progress)
		p.progress = nil
	}
}

// nextJobsLocked returns the jobs that the holder has neither begun nor asked for.
func (w *Worker) nextJobsLocked() []job {
	if w.phase == waiting {
		return w.jobs
	}
	return w.jobs[1:]
}

// permittedLocked returns the first of those jobs, as far as the permit has them.
func (w *Worker) permittedLocked() []job {
	jobs, n := w.nextJobsLocked(), 0
	for n < len(jobs) && jobs[n].At <= w.permit.upTo {
		n++
	}
	return jobs[:n]
}

func (w *Worker) hasPermitLocked() bool {
	jobs := w.nextJobsLocked()
	return len(jobs) > 0 && jobs[0].At <= w.permit.upTo
}

// mayPermitLocked is false where attempts are limited, because a holder's death would use one of each permitted job.
func (w *Worker) mayPermitLocked() bool {
	isLimited := w.retries() && w.terms.MaxAttempts < handover.NoAttemptLimit
	return w.ahead >= permitFrom && !w.outdated && !isLimited
}

// extendPermitLocked adds the jobs that the store has reserved.
func (w *Worker) extendPermitLocked() {
	if w.permit.question == 0 || w.permit.revoked || !w.mayPermitLocked() {
		return
	}
	for _, j := range w.nextJobsLocked()[len(w.permittedLocked()):] {
		if j.At > w.record.reserved || j.skipped || j.scheduled || !w.isFirstAttemptLocked(j) {
			return
		}
		w.permit.upTo = j.At
		w.s.PermitHolder(w.permit.question, uint64(j.At))
	}
}

// reviewPermitLocked asks for the permit back if the holder has become slow, or should not begin all its jobs.
func (w *Worker) reviewPermitLocked() {
	if w.permit.revoked || !w.hasPermitLocked() {
		return
	}
	if !w.mayPermitLocked() || slices.ContainsFunc(w.permittedLocked(), func(j job) bool { return j.skipped }) {
		w.permit.revoked = true
		w.s.RevokePermit(w.permit.question)
	}
}

// dropPermitLocked returns the last job that the holder could still have begun, or 0.
func (w *Worker) dropPermitLocked() (last store.At) {
	if w.hasPermitLocked() {
		last = w.permit.upTo
	}
	w.permit.noteProgress()
	w.permit = permit{}
	return last
}

// endPermitLocked follows a step with which the holder ends its permit, and does what has waited for that.
func (w *Worker) endPermitLocked() {
	if w.dropPermitLocked() != 0 {
		w.passSkippedLocked()
		w.endRoundIfDueLocked()
		w.saveLocked()
	}
}

// Begun notes that the holder has begun a job with its permit. End must follow.
func (w *Worker) Begun(at uint64) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if w.phase == waiting && w.hasPermitLocked() && w.jobs[0].At == store.At(at) {
		w.runLocked()
		w.permit.noteProgress()
	}
}

// Waive notes that the holder begins no further job with its permit.
func (w *Worker) Waive() {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	w.endPermitLocked()
}

// awaitBegunLocked waits for the report that a permitted job has begun, and releases Reader.mu meanwhile. A guest's commit does not
// travel with the frames of its session, so it can overtake that report.
func (w *Worker) awaitBegunLocked(ctx context.Context, at store.At) error {
	for slices.ContainsFunc(w.permittedLocked(), func(j job) bool { return j.At == at }) {
		if w.permit.progress == nil {
			w.permit.progress = make(chan struct{})
		}
		progress := w.permit.progress
		w.r.mu.Unlock()
		err := awaitClosed(ctx, progress)
		w.r.mu.Lock()
		if err != nil {
			return err
		}
	}
	return nil
}

func awaitClosed(ctx context.Context, c <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
