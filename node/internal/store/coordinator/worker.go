package coordinator

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// This file has the rules for the stored messages of a held id, for the holders in all languages. A holder asks before
// it begins each message, unless it has a permit, and reports how that has ended. Its node counts the attempts, and has the
// store finish what is done. node/hold/DESIGN.md explains why.

// WorkSession is a session whose holder asks before each stored message. *gateway.Session implements it.
type WorkSession interface {
	Session
	Epoch() wire.Epoch
	// CaughtUp is called when all messages that have waited are in the session's queue.
	CaughtUp()
	// Rests is called once, when the holder has had stored messages, and has none left that it could begin.
	Rests()
	// AnswerHolder sends the result of one of the holder's questions.
	AnswerHolder(id uint64, code wire.Code, attempt int)
	// TakesPermits reports whether the next two methods may be called: see worker_permit.go.
	TakesPermits() bool
	PermitHolder(question, at uint64)
	RevokePermit(question uint64)
	// MarkVisitedRead stands for the read mark in a group of which the user is no member.
	MarkVisitedRead(group string, seq uint64)
	// Process is a comparable value that all sessions of the holder's process share.
	Process() any
	// EndedInOrder reports whether the session's end was a move or a release, and no loss of its holder.
	EndedInOrder() bool
}

// reserveTime is for how much work messages are reserved in advance. They cannot be cancelled meanwhile.
const reserveTime = 250 * time.Millisecond

// job is a stored message that the holder has been sent, and has not finished.
type job struct {
	store.JobName

	stored    int64                // its time, in milliseconds
	key       uint64               // of its record, if it is no chat message; otherwise 0
	size      int                  // of its payload, likewise
	scheduled bool                 // it can be replaced until it begins
	skipped   bool                 // it must not begin, and only waits for its turn to be finished
	visit     *ownership.Multicast // of a group that the id only visits, which the store cannot send again; otherwise nil
}

// phase is how far the first job is.
type phase uint8

const (
	waiting phase = iota
	asked         // the holder waits for the answer, and the answer for the store
	running
)

// Worker leads the holder of an id through its stored messages. The Reader sends them in rounds: each begins with a
// reset frame, and with the oldest message that is not finished. A failure ends the round, so the holder drops the stored
// messages that it has and goes on with the live ones. The next round follows the pause.
//
// Invariant: only the first job may begin, and only if the store's record covers it. So the finished messages are a
// prefix of the stored order, and no attempt goes uncounted.
//
// Reader.mu guards the fields after source. The methods of a nil Worker do nothing where the Reader calls them.
type Worker struct {
	r       *Reader
	s       WorkSession
	terms   WorkTerms
	hasJobs atomic.Bool // jobs is not empty
	source  queueSource // owned by the goroutine that has the Reader's turn

	round    uint32
	halted   bool // the round is over
	outdated bool // the round ends with the running job
	rereads  bool // the store has other rows than the Worker knows: see rereadLocked
	retrying bool // the round has only messages that an operator wants tried again
	complete bool // and all of them have been sent
	jobs     []job
	lastSent store.At

	phase    phase
	question uint64        // the id of the holder's frame while the phase is asked
	began    time.Duration // of the running job
	commit   commitOutcome // likewise
	skipped  time.Duration // by a test, before that job began
	finished uint64        // jobs so far
	ahead    int           // jobs that are reserved beyond the present one
	rested   bool          // see WorkSession.Rests

	past    pastAttempts
	suspect suspicion
	next    nextRound
	record  workRecord
	permit  permit
}

// commitOutcome says how much of the end of a job its handler's commit has stored.
type commitOutcome uint8

const (
	notCommitted commitOutcome = iota
	needsMark
	needsNothing
)

// sentLocked notes a change that the Reader has queued for the holder.
func (w *Worker) sentLocked(c *store.Change) {
	if w == nil {
		return
	}
	user := w.s.Client().User()
	j := job{JobName: store.JobName{At: c.At, With: c.Seen(user), Seq: c.Seq}, stored: c.Time.UnixMilli()}
	switch {
	case c.Kind == store.Queued:
		j.With, j.key, j.size, j.scheduled = store.Address{Name: user}, c.Queueing.Key, len(c.Payload), c.Scheduling != nil
	case !bringsMessage(&c.Op), c.Gone, c.Imported, store.UserOf(c.From) == user, w.terms.onlyJobs && c.To.Kind == wire.ToGroup:
		return
	}
	w.addLocked(j)
}

// sentVisitLocked is sentLocked for a change of a group that the id only visits.
func (w *Worker) sentVisitLocked(c *ownership.Multicast) {
	if w == nil {
		return
	}
	f := c.Content()
	if f.Type == wire.TypeDeliver && f.Code != wire.Gone && f.Imported == 0 && store.UserOf(f.From) != w.s.Client().User() {
		name := store.JobName{At: store.At(f.At), With: store.AddressOf(f.Kind, f.To), Seq: store.Seq(f.Seq)}
		w.addLocked(job{JobName: name, stored: int64(f.Time), visit: c})
	}
}

func (w *Worker) addLocked(j job) {
	if j.At <= w.lastSent { // the holder drops it as a duplicate
		return
	}
	j.skipped = j.skipped || w.terms.unasked
	w.jobs, w.lastSent = append(w.jobs, j), j.At
	w.hasJobs.Store(true)
	if !w.retrying && !j.skipped {
		w.past.settleDoubt(&j)
	}
	w.passSkippedLocked()
	w.limitStandingLocked()
}

// skipLocked keeps the jobs whose messages are gone from beginning.
func (w *Worker) skipLocked(gone func(store.JobName) bool) {
	for i := range w.jobs {
		if j := &w.jobs[i]; gone(j.JobName) && (i > 0 || w.phase != running) {
			j.skipped = true
		}
	}
	if w.phase == asked && w.jobs[0].skipped {
		w.answerLocked(wire.Gone, 0)
	}
	w.reviewPermitLocked()
	w.passSkippedLocked()
	w.endRoundIfDueLocked()
}

// passSkippedLocked finishes the skipped jobs that have reached the front. In an outdated round, a job may only have lost its text.
func (w *Worker) passSkippedLocked() {
	for w.phase == waiting && !w.outdated && len(w.jobs) > 0 && w.jobs[0].skipped && !w.hasPermitLocked() {
		w.recordLocked(store.Finished{}, nil)
		w.dropFirstLocked()
	}
}

// removedLocked follows a recall, or with all the deletion of the messages up to seq. A job outlasts a deletion, but the
// holder may have lost its text, so it must come again. The same goes for the jobs that the Reader has yet to send.
func (w *Worker) removedLocked(with store.Address, seq store.Seq, all bool) {
	if w == nil {
		return
	}
	gone := func(j store.JobName) bool {
		return j.With == with && j.Seq != 0 && (j.Seq == seq || all && j.Seq < seq)
	}
	isSending := w.r.behind && !w.halted
	switch {
	case w.halted && slices.ContainsFunc(w.past.failures, func(f store.Failed) bool { return gone(f.Name) }):
		w.restartLocked()
	case all && with.Kind != wire.ToGroup && (isSending || slices.ContainsFunc(w.jobs, func(j job) bool { return gone(j.JobName) })):
		w.restartLocked()
	case len(w.jobs) > 0:
		w.skipLocked(gone)
	}
}

// Begin answers whether the holder may begin a message that it has got in a round:
//
//	OK           with the number of this attempt; End must follow
//	Gone         skip this message
//	Unavailable  the round is over: skip all its messages
func (w *Worker) Begin(question uint64, round uint32, position uint64) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	w.endPermitLocked()
	i, known := slices.BinarySearchFunc(w.jobs, store.At(position), func(j job, at store.At) int { return cmp.Compare(j.At, at) })
	switch {
	case w.halted || round != w.round:
		w.s.AnswerHolder(question, wire.Unavailable, 0)
	case !known || w.jobs[i].skipped:
		w.s.AnswerHolder(question, wire.Gone, 0)
	case w.phase != waiting:
		w.s.AnswerHolder(question, wire.BadRequest, 0)
	case i > 0: // an earlier message has not reached the holder
		w.s.AnswerHolder(question, wire.Unavailable, 0)
		w.haltLocked(retryAfter)
	default:
		w.phase, w.question, w.skipped = asked, question, w.r.k.cfg.Clock.Skip.Total()
		w.decideLocked()
	}
}

// decideLocked answers the holder's question, or has the store record the attempt first.
func (w *Worker) decideLocked() {
	past := w.pastLocked(w.jobs[0])
	pause := pauseOf(&past, w.r.k.cfg.Clock.Now())
	switch {
	case w.retries() && past.Attempts >= w.terms.MaxAttempts:
		w.answerLocked(wire.Gone, 0)
		w.setAsideLocked(past)
	case w.retries() && pause > 0:
		w.haltLocked(pause)
		w.restLocked()
	case past.Deaths > 0 && !w.takeTurnLocked(&past):
	case w.isFirstAttemptLocked(w.jobs[0]) && w.record.covers(&w.jobs[0]):
		w.grantLocked()
	default:
		w.saveLocked()
	}
}

// grantLocked sends a permit first, so the holder has it however soon it finishes this job.
func (w *Worker) grantLocked() {
	if w.s.TakesPermits() {
		w.permit.question = w.question
		w.extendPermitLocked()
	}
	w.answerLocked(wire.OK, w.pastLocked(w.jobs[0]).Attempts+1)
	w.runLocked()
}

func (w *Worker) runLocked() {
	w.phase, w.began, w.commit = running, clock.Now(), notCommitted
	w.skipped = w.r.k.cfg.Clock.Skip.Total()
}

func (w *Worker) answerLocked(code wire.Code, attempt int) {
	w.phase = waiting
	w.s.AnswerHolder(w.question, code, attempt)
}

// End takes the outcome of the message that the holder has asked for. A message that was committed never comes again.
func (w *Worker) End(at uint64, e handover.Ending) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if e.Code != wire.None {
		w.endPermitLocked()
	}
	switch {
	case w.phase == waiting || w.jobs[0].At != store.At(at):
	case w.phase == asked:
		w.leaveLocked()
	case e.Code == wire.Refused && w.commit != notCommitted:
		f := w.failureLocked(wire.Printable("after its commit: "+e.Text, wire.MaxStatusText), 0)
		f.Committed = true
		w.setAsideLocked(f)
	case e.Code == wire.None || w.commit != notCommitted:
		w.doneLocked(e)
	case e.Code != wire.Refused:
		w.leaveLocked()
	case e.State == wire.MessageWaiting:
		w.interruptLocked()
	default:
		w.failLocked(e)
	}
}

// doneLocked also adapts how many jobs are reserved in advance, so that a fast handler seldom waits for the store.
func (w *Worker) doneLocked(e handover.Ending) {
	if w.commit != needsNothing {
		w.recordLocked(store.Finished{Expired: e.State == wire.MessageExpired}, nil)
	}
	if w.terms.MaxAttempts != 1 { // after a crash, a reserved message would be set aside without any attempt
		took := cmp.Or(e.Took, max(clock.Now()-w.began, time.Millisecond))
		w.ahead = min(2*w.ahead+1, store.MaxReserved-1, int(reserveTime/took))
	}
	w.reviewPermitLocked()
	w.finishLocked()
}

// finishLocked takes out the first job, which is done or set aside.
func (w *Worker) finishLocked() {
	w.dropFirstLocked()
	w.passSkippedLocked()
	w.endRoundIfDueLocked()
}

func (w *Worker) dropFirstLocked() {
	j := w.jobs[0]
	if j.visit != nil {
		w.s.MarkVisitedRead(j.With.Name, uint64(j.Seq))
	}
	w.jobs, w.phase, w.finished = w.jobs[1:], waiting, w.finished+1
	w.past.finish(j.At)
	w.endTurnLocked()
	if len(w.jobs) == 0 {
		w.jobs = nil // an idle id keeps no memory
		w.hasJobs.Store(false)
		w.emptiedLocked()
	}
	w.saveLocked()
}

// emptiedLocked follows when the Reader has caught up, and when the last job is finished.
func (w *Worker) emptiedLocked() {
	if len(w.jobs) > 0 || w.r.behind {
		return
	}
	w.markFormerMessagesLocked()
	if w.finished > 0 {
		w.restLocked()
	}
}

func (w *Worker) restLocked() {
	if !w.rested {
		w.rested = true
		w.s.Rests()
	}
}

// Flush answers once the store has all that the holder has reported, and no further message is reserved.
func (w *Worker) Flush(question uint64) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	w.endPermitLocked()
	if earlier := w.record.flush; earlier != 0 {
		w.s.AnswerHolder(earlier, wire.Unavailable, 0)
	}
	w.ahead, w.record.flush = 0, question
	w.saveLocked()
}

// Idle returns the time since the holder has begun a stored message, or 0 while it has further ones to do.
func (w *Worker) Idle() time.Duration {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if len(w.jobs) > 0 || w.r.behind && !w.letsLivePassLocked() {
		return 0
	}
	return clock.Now() - w.began
}

// HasBacklog reports whether a live message that is sent now waits behind stored ones. It takes no lock.
func (w *Worker) HasBacklog() bool { return w.hasJobs.Load() }

// closedLocked follows the end of the session. It saves what is known, so that the next holder counts no attempt at
// the messages that were only reserved, and not permitted.
func (w *Worker) closedLocked() {
	if w == nil {
		return
	}
	permitted := w.dropPermitLocked()
	switch {
	case w.phase != running:
	case w.commit != notCommitted:
		w.doneLocked(handover.Ending{})
	case w.s.EndedInOrder(), w.rereads:
		w.interruptLocked()
	default:
		w.failedLocked(w.deathLocked())
	}
	w.past.begun = max(w.past.begun, permitted)
	w.leaveLocked()
	w.r.k.suspects.forget(w)
}

// beginCommit completes the commit of a stored message. That marks the message as read, unless the mark would pass the outcome
// of an earlier one. done follows if the commit has succeeded.
func (k *Coordinator) beginCommit(ctx context.Context, id wire.ClientID, saving *store.Saving) (done func(), _ error) {
	at := saving.Receipt.At
	for _, r := range k.readersOf(wire.ClientID{Tenant: id.Tenant, ID: id.User()}) {
		r.mu.Lock()
		w := r.work
		if w == nil || w.s.Client() != id {
			r.mu.Unlock()
			continue
		}
		if err := w.awaitBegunLocked(ctx, at); err != nil {
			r.mu.Unlock()
			return nil, wire.Errorf(wire.Unavailable, "the node has not learned that the message has begun: %v", err)
		}
		runs := func() bool { return w.phase == running && w.jobs[0].At == at }
		found, outcome := runs(), needsMark
		if found && (w.record.isSaved() || w.jobs[0].Seq == 0) {
			saving.Marks, saving.Receipt.Runs, outcome = w.jobs[0].Seq != 0, w.jobs[0].Seq == 0, needsNothing
			saving.Replaces += w.jobs[0].size
		}
		r.mu.Unlock()
		if found {
			return func() {
				r.mu.Lock()
				defer r.mu.Unlock()
				if runs() {
					w.commit = outcome
				}
			}, nil
		}
	}
	return func() {}, nil
}
