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
// The store takes the ops in their order, and a reservation follows the marks of its batch. So wherever a crash cuts a
// batch, the next holder repeats only the last messages, and without a gap between them.
type workRecord struct {
	ops      []store.Op // marks and other outcomes, in the order of their messages
	saving   bool       // the goroutine of save runs
	flush    uint64     // the holder's question that waits until all is saved; 0: none
	former   wire.Epoch // see store.ReserveOp
	stored   store.Attempts
	inDoubt  bool     // a batch has failed, so the store may have another record
	reserved store.At // first attempts up to here may begin in this round
	watching bool     // the timer of watchLocked runs
}

// add lets consecutive messages of one conversation share a mark.
func (r *workRecord) add(op store.Op) {
	if n := len(r.ops) - 1; n >= 0 && op.Kind == store.Read && r.ops[n].Kind == store.Read && r.ops[n].To == op.To {
		r.ops[n].Seq = max(r.ops[n].Seq, op.Seq)
		return
	}
	r.ops = append(r.ops, op)
}

// reservation is the part of a batch that concerns the attempts.
type reservation struct {
	store.Attempts
	jobs  []job // that it adds
	round uint32
	asked uint64 // the question that it answers; 0: none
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
	r, k := w.r, w.r.k
	r.mu.Lock()
	defer r.mu.Unlock()
	for failures := 0; failures < lastSaves && k.ctx.Err() == nil; {
		outcomes, next := w.record.ops, w.reserveLocked()
		if len(outcomes) == 0 && next == nil {
			break
		}
		ops := slices.Clip(outcomes)
		if next != nil {
			ops = append(ops, store.ReserveOp(w.s.Client(), next.Attempts, w.record.former, refsOf(next.jobs)))
		}
		w.record.ops = nil
		r.mu.Unlock()
		answers, ok := w.store(ops)
		r.mu.Lock()
		switch {
		case !ok:
			w.record.ops, w.record.inDoubt = append(outcomes, w.record.ops...), true
			if r.ended {
				failures++
			}
		case len(answers) > len(outcomes):
			w.reservedLocked(next, answers[len(outcomes)])
		case next != nil:
			w.reservedLocked(next, store.Answer{Code: wire.OK})
		}
	}
	w.record.saving = false
	if w.record.flush != 0 {
		w.s.AnswerHolder(w.record.flush, wire.OK, 0)
		w.record.flush = 0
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
func (w *Worker) reserveLocked() *reservation {
	if !w.loaded {
		return nil
	}
	next := &reservation{round: w.round, Holder: w.s.Epoch(), Begun: w.begun, Failures: slices.Clone(w.failures)}
	jobs, stored := w.jobs, &w.record.stored
	if w.phase != waiting {
		first := jobs[0]
		jobs, next.Begun = jobs[1:], max(w.begun, first.at)
		if w.phase == asked {
			next.asked, next.jobs = w.question, []job{first}
		}
		switch recorded := stored.FailureOf(first.at); { // the entry stands for a crash, until the holder reports otherwise
		case w.isFirstAttemptLocked(first):
		case w.phase == running && recorded != nil:
			next.Failures = append(withoutFailureOf(w.failures, first.at), *recorded)
		default:
			next.Failures = append(withoutFailureOf(w.failures, first.at), w.failureLocked(holderEnded))
		}
	}
	next.Reserved = next.Begun
	bytes := 0
	for _, j := range jobs[:min(w.ahead, len(jobs))] {
		if bytes += len(j.with.Name) + refOverhead; bytes > maxReservedBytes || !w.isFirstAttemptLocked(j) {
			break
		}
		if next.Reserved = j.at; j.at > w.record.reserved {
			next.jobs = append(next.jobs, j)
		}
	}
	w.record.reserved = min(w.record.reserved, next.Reserved)
	givesBack := w.ahead == 0 && (next.Reserved < stored.Reserved || w.phase == running && next.Begun > stored.Begun)
	extends := len(next.jobs) > 0 && len(w.record.ops) > 0 // it rides with marks, and needs no batch of its own
	if next.asked != 0 || givesBack || extends || w.record.inDoubt || !slices.Equal(next.Failures, stored.Failures) {
		return next
	}
	return nil
}

// These keep the names of the reserved messages within the limit of wire.CheckRefs.
const (
	refOverhead      = 10
	maxReservedBytes = 3 << 10
)

func refsOf(jobs []job) []store.Ref {
	refs := make([]store.Ref, len(jobs))
	for i, j := range jobs {
		refs[i] = store.Ref{Kind: j.with.Kind, To: j.with.Name, Seq: uint64(j.seq)}
	}
	return refs
}

// reservedLocked takes the store's answer to a reservation.
func (w *Worker) reservedLocked(done *reservation, a store.Answer) {
	w.record.stored, w.record.inDoubt = done.Attempts, false
	if a.Code != wire.OK { // the id has a later holder, so this session is ending
		w.loaded, w.record.reserved = false, 0
		return
	}
	for i, j := range done.jobs {
		if a.Seq&(1<<i) != 0 {
			w.removeLocked(func(other job) bool { return other.at == j.at })
		}
	}
	if w.halted || done.round != w.round {
		return
	}
	w.record.reserved = done.Reserved
	switch {
	case w.phase != asked:
	case done.asked == w.question:
		w.grantLocked()
	default:
		w.decideLocked()
	}
	w.watchLocked()
}

// watchLocked gives the reserved messages back if the holder stalls, so that their senders can still cancel them.
func (w *Worker) watchLocked() {
	if w.record.watching || w.record.stored.Reserved <= max(w.begun, w.record.stored.Begun) {
		return
	}
	finished := w.finished
	w.record.watching = true
	time.AfterFunc(reserveTime, func() {
		w.r.mu.Lock()
		defer w.r.mu.Unlock()
		if w.record.watching = false; w.finished != finished {
			w.watchLocked()
			return
		}
		w.ahead = 0
		w.saveLocked()
	})
}

func (k *Coordinator) warnOfSetAside(id wire.ClientID, f store.Failed) {
	k.log.Write(slog.LevelWarn, "set aside", "a stored message is set aside, because it keeps failing", "client", id.String(),
		"err", f.Error, "hint", "`imctl failed list` shows it")
}
