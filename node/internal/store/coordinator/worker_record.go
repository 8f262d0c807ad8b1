package coordinator

import (
	"log/slog"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// workRecord is what a Worker has stored, and still has to. One batch is on its way at a time, and the next one collects
// what happens meanwhile.
//
// The store takes the ops in their order, and a reservation follows the outcomes of its batch. So wherever a crash cuts a
// batch, the next holder repeats only the last messages, and without a gap between them.
type workRecord struct {
	outcomes []jobOutcome // in the order of their messages
	sending  int          // further ones, which are on their way
	saving   bool         // the goroutine of save runs
	flush    uint64       // the holder's question that waits until all is saved; 0: none
	former   wire.Epoch   // see store.Reservation
	stored   store.Attempts
	inDoubt  bool     // a batch has failed, so the store may have another record
	reserved store.At // first attempts up to here may begin in this round
	standing standing
	watching bool // the timer of watchLocked runs
}

// standing is a reservation of the jobs that are still to come. It spares an id that is mostly idle a write before each
// job. The store refuses to cancel them, so a Worker gives it up as soon as jobs wait.
type standing struct {
	after store.At // the store's last change when it took the reservation; an earlier job may have been cancelled
	until int64    // see store.Attempts; 0: there is none
}

const standingTime = 10 * time.Second

// protects reports whether the store has refused to cancel a job ever since it was stored.
func (s standing) protects(j *job) bool { return j.At > s.after && j.stored <= s.until && !j.scheduled }

// jobOutcome is how a job has ended.
type jobOutcome struct {
	store.Finished

	failed  *store.Failed // nil unless it is set aside
	retried bool
	key     uint64 // see job
}

func (r *workRecord) isSaved() bool { return len(r.outcomes)+r.sending == 0 }

// covers reports whether the first attempt at the first job needs no write. A standing reservation counts only while the
// store has all earlier outcomes, so that a crash leaves just one job in doubt.
func (r *workRecord) covers(j *job) bool {
	return j.At <= r.reserved || r.standing.protects(j) && r.isSaved()
}

// recordLocked notes the end of the first job.
func (w *Worker) recordLocked(f store.Finished, failed *store.Failed) {
	j := w.jobs[0]
	if f.JobName = j.JobName; j.visit == nil || failed != nil {
		w.record.outcomes = append(w.record.outcomes, jobOutcome{f, failed, w.retrying, j.key})
	}
}

// opsOf lets consecutive messages of one conversation share an op.
func (w *Worker) opsOf(outcomes []jobOutcome, hasQueues bool) (ops []store.Op) {
	id := w.s.Client()
	for len(outcomes) > 0 {
		first, n := outcomes[0], 1
		isPlain := func(o jobOutcome) bool { return o.failed == nil && (hasQueues || !o.retried) && o.With == first.With }
		for isPlain(first) && n < min(len(outcomes), store.MaxReserved) && isPlain(outcomes[n]) {
			n++
		}
		var finished []store.Finished
		for _, o := range outcomes[:n] {
			finished = append(finished, o.Finished)
		}
		op, named := store.FinishOp(id, finished...), store.SetAsideMessage{At: first.At, With: first.With, Seq: first.Seq}
		switch {
		case first.failed != nil:
			named.Failed = *first.failed
			if op = named.Op(store.SetAside, id); hasQueues {
				op.Queueing = &store.Queueing{Key: first.key}
			}
		case hasQueues:
		case first.retried:
			op = named.Op(store.Retried, id)
		default:
			op.Kind, op.Payload = store.Read, nil
		}
		op.Sender = w.r.sender
		ops, outcomes = append(ops, op), outcomes[n:]
	}
	return ops
}

// reservation is the part of a batch that concerns the attempts.
type reservation struct {
	store.Reservation

	round  uint32
	asked  uint64 // the question that it answers; 0: none
	stands bool   // its Until is the Worker's own
}

// lastSaves is how often a batch is tried after the session has ended. If it fails, the next holder repeats more.
const lastSaves = 3

func (w *Worker) saveLocked() {
	if k := w.r.k; !w.record.saving {
		w.record.saving = true
		k.savers.Go(func() { k.group.Run(w.save) })
	}
}

// save stores batches until the store has everything.
func (w *Worker) save() {
	r, k, record := w.r, w.r.k, &w.record
	r.mu.Lock()
	defer r.mu.Unlock()
	for failures := 0; failures < lastSaves && k.ctx.Err() == nil; {
		hasQueues := k.hasQueues()
		outcomes, next := record.outcomes, w.reserveLocked(hasQueues)
		ops := w.opsOf(outcomes, hasQueues)
		switch {
		case next != nil && hasQueues:
			ops = append(ops, next.Op(w.s.Client()))
		case next != nil:
			ops = append(ops, next.OpWithoutQueue(w.s.Client()))
		}
		if len(ops) == 0 {
			break
		}
		record.outcomes, record.sending = nil, len(outcomes)
		r.mu.Unlock()
		answers, ok := w.store(ops)
		r.mu.Lock()
		switch record.sending = 0; {
		case !ok:
			record.outcomes, record.inDoubt = append(outcomes, record.outcomes...), true
			if r.ended {
				failures++
			}
		case next != nil:
			w.reservedLocked(next, answers[len(ops)-1])
		case w.phase == asked:
			w.decideLocked()
		}
	}
	record.saving = false
	if record.flush != 0 {
		w.s.AnswerHolder(record.flush, wire.OK, 0)
		record.flush = 0
	}
	w.beginRoundIfDueLocked()
}

// store returns false, after a pause, if the batch must be repeated.
func (w *Worker) store(ops []store.Op) ([]store.Answer, bool) {
	k := w.r.k
	answers, err := storeOutcomes(ops, func(step []store.Op) ([]store.Answer, error) { return k.DoAll(k.ctx, defaultTimeout, step...) })
	if err != nil && k.ctx.Err() == nil {
		k.log.Write(slog.LevelWarn, "work", "an id waits for the store to record its stored messages; trying again",
			"client", w.s.Client().String(), "err", err)
		clock.Sleep(k.ctx, retryAfter)
	}
	return answers, err == nil
}

// storeOutcomes sends nothing after a SetAside until that has its answer. Each op can fail alone, and the store ignores a
// SetAside that a later mark has passed. The failed message would then count as done.
func storeOutcomes(ops []store.Op, do func([]store.Op) ([]store.Answer, error)) (all []store.Answer, _ error) {
	for len(ops) > 0 {
		n := len(ops)
		if i := slices.IndexFunc(ops, func(op store.Op) bool { return op.Kind == store.SetAside }); i >= 0 {
			n = i + 1
		}
		answers, err := do(ops[:n])
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(answers, func(a store.Answer) bool { return a.Code == wire.Unavailable }) {
			return nil, errNoWriter
		}
		all, ops = append(all, answers...), ops[n:]
	}
	return all, nil
}

// reserveLocked returns the record that the store should have, or nil if it has a good enough one.
func (w *Worker) reserveLocked(hasQueues bool) *reservation {
	if !w.past.loaded {
		return nil
	}
	record, stored := &w.record, &w.record.stored
	next := &reservation{round: w.round, Former: record.former, Holder: w.s.Epoch()}
	w.reserveFirstLocked(next)
	w.reserveAheadLocked(next)
	if w.hasPermitLocked() {
		next.Reserved = max(next.Reserved, w.permit.upTo)
	}
	record.reserved = min(record.reserved, next.Reserved)
	if next.stands = hasQueues && w.mayStandLocked(); !next.stands {
		record.standing = standing{}
	}
	next.Until = max(record.standing.until, w.past.doubt)
	if next.stands && next.asked != 0 {
		next.Until = w.r.k.cfg.Clock.Now().Add(standingTime).UnixMilli()
	}
	givesBack := next.Until < stored.Until ||
		w.ahead == 0 && (next.Reserved < stored.Reserved || w.phase == running && next.Begun > stored.Begun)
	// A few more jobs ride with outcomes. Many are worth a batch of their own, so that the holder need not wait for it.
	extends := len(next.Messages) > 0 && len(record.outcomes) > 0 && record.standing.until == 0 || len(next.Messages) >= store.MaxReserved/2
	if next.asked != 0 || givesBack || extends || record.inDoubt || !slices.Equal(next.Failures, stored.Failures) {
		return next
	}
	return nil
}

// reserveFirstLocked notes the attempts so far, and the present one.
func (w *Worker) reserveFirstLocked(next *reservation) {
	next.Begun, next.Failures = w.past.begun, slices.Clone(w.past.failures)
	if w.phase == waiting {
		return
	}
	first := w.jobs[0]
	if next.Begun = max(next.Begun, first.At); w.phase == asked {
		next.asked, next.Messages = w.question, []store.JobName{first.JobName}
	}
	switch recorded := w.record.stored.FailureOf(first.At); { // the entry stands for a crash, until the holder reports otherwise
	case w.isFirstAttemptLocked(first), w.phase == running && w.commit != notCommitted:
	case w.phase == running && recorded != nil:
		next.Failures = withFailure(w.past.failures, *recorded)
	default:
		next.Failures = withFailure(w.past.failures, w.deathLocked())
	}
}

// These keep the names of the reserved messages within the limit of wire.CheckRefs.
const (
	refOverhead      = 10
	maxReservedBytes = 3 << 10
)

// reserveAheadLocked adds the jobs that follow the present one.
func (w *Worker) reserveAheadLocked(next *reservation) {
	jobs, bytes := w.nextJobsLocked(), 0
	next.Reserved = next.Begun
	for _, j := range jobs[:min(w.ahead, len(jobs))] {
		if bytes += len(j.With.Name) + refOverhead; bytes > maxReservedBytes || j.scheduled || !w.isFirstAttemptLocked(j) {
			return
		}
		if next.Reserved = j.At; j.At > w.record.reserved && !w.record.standing.protects(&j) {
			next.Messages = append(next.Messages, j.JobName)
		}
	}
}

// mayStandLocked reports whether the handler is fast enough for the jobs that it has.
func (w *Worker) mayStandLocked() bool {
	return w.ahead > 0 && len(w.jobs) <= w.ahead && !w.r.behind && !w.retrying
}

// limitStandingLocked follows a new job.
func (w *Worker) limitStandingLocked() {
	switch {
	case w.record.standing.until == 0:
	case w.mayStandLocked():
		w.watchLocked()
	default:
		w.saveLocked()
	}
}

// reservedLocked takes the store's answer to a reservation.
func (w *Worker) reservedLocked(done *reservation, a store.Answer) {
	w.record.stored, w.record.inDoubt = done.Attempts, false
	if a.Code != wire.OK { // the id has a later holder, so this session is ending
		w.past.loaded, w.record.reserved, w.record.standing = false, 0, standing{}
		return
	}
	if a.Seq != 0 {
		w.skipLocked(func(j store.JobName) bool {
			i := slices.Index(done.Messages, j)
			return i >= 0 && a.Seq&(1<<i) != 0
		})
	}
	if w.halted || done.round != w.round {
		return
	}
	w.record.reserved = done.Reserved
	if done.stands && done.asked != 0 {
		w.record.standing = standing{a.At, done.Until}
	}
	switch {
	case w.phase != asked:
		w.extendPermitLocked()
	case done.asked == w.question:
		w.grantLocked()
	default:
		w.decideLocked()
	}
	w.watchLocked()
}

// watchLocked gives the reserved messages back if the holder stalls, so that their senders can still cancel them.
func (w *Worker) watchLocked() {
	record := &w.record
	reserves := record.stored.Reserved > max(w.past.begun, record.stored.Begun) || record.standing.until != 0 && len(w.jobs) > 0
	if record.watching || !reserves {
		return
	}
	finished := w.finished
	record.watching = true
	time.AfterFunc(reserveTime, func() {
		w.r.mu.Lock()
		defer w.r.mu.Unlock()
		if record.watching = false; w.finished != finished {
			w.watchLocked()
			return
		}
		w.ahead = 0
		w.reviewPermitLocked()
		w.saveLocked()
	})
}
