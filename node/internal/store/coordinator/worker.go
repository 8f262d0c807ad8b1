package coordinator

import (
	"cmp"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
)

// This file has the rules for the stored messages of a held id, for the holders in all languages. A holder asks before
// it begins each message, and reports how that has ended. Its node counts the attempts, marks what is done, and sets
// aside what keeps failing. node/hold/DESIGN.md explains why.

// WorkSession is a session whose holder asks before each stored message. *gateway.Session implements it.
type WorkSession interface {
	Session
	Epoch() wire.Epoch
	// CaughtUp is called when all messages that have waited are in the session's queue.
	CaughtUp()
	// AnswerHolder sends the result of one of the holder's questions.
	AnswerHolder(id uint64, code wire.Code, attempt int)
	// MarkVisitedRead stands for the read mark in a group of which the user is no member.
	MarkVisitedRead(group string, seq uint64)
}

// retryPauses are those after the failed attempts at a message.
var retryPauses = backoff.Policy{First: 500 * time.Millisecond, Max: time.Minute}

const (
	// reserveTime is for how much work messages are reserved in advance. They cannot be cancelled meanwhile.
	reserveTime = 250 * time.Millisecond
	// holderEnded is the error of an attempt whose holder has reported nothing.
	holderEnded = "the holder ended while it had the message"
)

// job is a stored message that the holder has been sent, and has not finished.
type job struct {
	with  store.Address
	seq   store.Seq
	at    store.At
	visit *ownership.Multicast // of a group that the id only visits, which the store cannot send again; otherwise nil
}

// phase is how far the first job is.
type phase uint8

const (
	waiting phase = iota
	asked         // the holder waits for the answer, and the answer for the store
	running
)

// Worker leads the holder of an id through its stored messages. The Reader sends them in rounds: each begins with a
// reset frame, and at the read marks. A failure ends the round, so the holder drops the stored messages that it has
// and goes on with the live ones. The next round follows the pause.
//
// Invariant: only the first job may begin, and only after the store has recorded that. So the marked messages are a
// prefix of the stored order, and no attempt goes uncounted.
//
// Reader.mu guards the fields after s. The methods of a nil Worker do nothing where the Reader calls them.
type Worker struct {
	r           *Reader
	s           WorkSession
	maxAttempts int // 0: a message that fails waits for the next holder

	round    uint32
	halted   bool // the round is over
	outdated bool // the round ends with the running job
	retrying bool // the round has only messages that an operator wants tried again
	complete bool // and all of them have been sent
	jobs     []job
	lastSent store.At

	phase    phase
	question uint64        // the id of the holder's frame while the phase is asked
	began    time.Duration // of the running job
	finished uint64        // jobs so far
	ahead    int           // jobs that are reserved beyond the present one

	// These describe the attempts that have ended, also those of former holders.
	loaded   bool
	begun    store.At
	failures []store.Failed

	next   nextRound
	record workRecord
}

// sentLocked notes a change that the Reader has queued for the holder.
func (w *Worker) sentLocked(c *store.Change) {
	if w == nil || !bringsMessage(&c.Op) || c.Gone || c.Imported {
		return
	}
	if user := w.s.Client().User(); store.UserOf(c.From) != user {
		w.addLocked(job{with: c.Seen(user), seq: c.Seq, at: c.At})
	}
}

// sentVisitLocked is sentLocked for a change of a group that the id only visits.
func (w *Worker) sentVisitLocked(c *ownership.Multicast) {
	if w == nil {
		return
	}
	f := c.Content()
	if f.Type == wire.TypeDeliver && f.Code != wire.Gone && f.Imported == 0 && store.UserOf(f.From) != w.s.Client().User() {
		w.addLocked(job{with: store.AddressOf(f.Kind, f.To), seq: store.Seq(f.Seq), at: store.At(f.At), visit: c})
	}
}

func (w *Worker) addLocked(j job) {
	if j.at > w.lastSent { // the holder drops any other as a duplicate
		w.jobs, w.lastSent = append(w.jobs, j), j.at
	}
}

// removeLocked takes out the jobs whose messages are gone, except one that is running.
func (w *Worker) removeLocked(gone func(job) bool) {
	if w == nil || len(w.jobs) == 0 {
		return
	}
	first := w.jobs[0]
	if w.phase == asked && gone(first) {
		w.answerLocked(wire.Gone, 0)
	}
	w.jobs = slices.DeleteFunc(w.jobs, func(j job) bool { return gone(j) && (w.phase != running || j.at != first.at) })
	w.endRoundIfDueLocked()
}

// Begin answers whether the holder may begin a message that it has got in a round:
//
//	OK           with the number of this attempt; End must follow
//	Gone         skip this message
//	Unavailable  the round is over: skip all its messages
func (w *Worker) Begin(question uint64, round uint32, position uint64) {
	at := store.At(position)
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	i, known := slices.BinarySearchFunc(w.jobs, at, func(j job, at store.At) int { return cmp.Compare(j.at, at) })
	switch {
	case w.halted || round != w.round:
		w.s.AnswerHolder(question, wire.Unavailable, 0)
	case !known:
		w.s.AnswerHolder(question, wire.Gone, 0)
	case w.phase != waiting:
		w.s.AnswerHolder(question, wire.BadRequest, 0)
	case i > 0: // an earlier message has not reached the holder
		w.s.AnswerHolder(question, wire.Unavailable, 0)
		w.haltLocked(retryAfter)
	default:
		w.phase, w.question = asked, question
		w.decideLocked()
	}
}

// decideLocked answers the holder's question, or has the store record the attempt first.
func (w *Worker) decideLocked() {
	past := w.pastLocked(w.jobs[0])
	pause := min(time.UnixMilli(past.Until).Sub(w.r.k.cfg.Clock.Now()), retryPauses.Max)
	switch {
	case w.retries() && past.Attempts >= w.maxAttempts:
		w.answerLocked(wire.Gone, 0)
		w.setAsideLocked(past)
	case w.retries() && pause > 0:
		w.haltLocked(pause)
	case w.isFirstAttemptLocked(w.jobs[0]) && w.jobs[0].at <= w.record.reserved:
		w.grantLocked()
	default:
		w.saveLocked()
	}
}

// retries reports whether failed messages are tried again.
func (w *Worker) retries() bool { return w.maxAttempts > 0 }

// pastLocked describes the attempts at a job that have ended.
func (w *Worker) pastLocked(j job) store.Failed {
	if f := (&store.Attempts{Failures: w.failures}).FailureOf(j.at); f != nil {
		return *f
	}
	if j.at <= w.begun && !w.retrying {
		return store.Failed{At: j.at, Attempts: 1, Error: holderEnded}
	}
	return store.Failed{At: j.at}
}

// isFirstAttemptLocked reports whether Attempts.Reserved alone can count an attempt at a job. Any other one needs an entry
// in Attempts.Failures.
func (w *Worker) isFirstAttemptLocked(j job) bool {
	return !w.retrying && w.pastLocked(j).Attempts == 0
}

// failureLocked describes the first job as it would be if its present attempt failed now.
func (w *Worker) failureLocked(why string) store.Failed {
	f := w.pastLocked(w.jobs[0])
	f.Until = w.r.k.cfg.Clock.Now().Add(retryPauses.Pause(f.Attempts)).UnixMilli()
	f.Attempts, f.Error = f.Attempts+1, why
	return f
}

func (w *Worker) grantLocked() {
	w.answerLocked(wire.OK, w.pastLocked(w.jobs[0]).Attempts+1)
	w.phase, w.began = running, clock.Now()
}

func (w *Worker) answerLocked(code wire.Code, attempt int) {
	w.phase = waiting
	w.s.AnswerHolder(w.question, code, attempt)
}

// End takes the outcome of the message that the holder has asked for: None if it is done, Refused with the reason if it
// has failed, and any other code if the handler was not called.
func (w *Worker) End(at uint64, code wire.Code, why string) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	switch {
	case w.phase == waiting || w.jobs[0].at != store.At(at):
	case w.phase == asked, code != wire.None && code != wire.Refused:
		w.leaveLocked()
	case code == wire.Refused:
		w.failLocked(wire.Printable(why, wire.MaxStatusText))
	default:
		w.doneLocked()
	}
}

// doneLocked also adapts how many jobs are reserved in advance, so that a fast handler seldom waits for the store.
func (w *Worker) doneLocked() {
	j := w.jobs[0]
	switch {
	case w.retrying:
		w.record.add(store.SetAsideMessage{At: j.at, With: j.with, Seq: j.seq}.Op(store.Retried, w.s.Client()))
	case j.visit == nil:
		id := w.s.Client()
		w.record.add(store.Op{Kind: store.Read, Tenant: id.Tenant, From: id.ID, To: j.with, Seq: j.seq, Sender: w.r.sender})
	}
	if w.maxAttempts != 1 { // after a crash, a reserved message would be set aside without any attempt
		w.ahead = min(2*w.ahead+1, store.MaxReserved-1, int(reserveTime/max(clock.Now()-w.began, time.Millisecond)))
	}
	w.finishLocked()
}

func (w *Worker) failLocked(why string) {
	f := w.failureLocked(why)
	if w.retries() && f.Attempts >= w.maxAttempts {
		w.setAsideLocked(f)
		return
	}
	w.begun = max(w.begun, f.At)
	w.failures = append(withoutFailureOf(w.failures, f.At), f)
	if w.retries() {
		w.haltLocked(retryPauses.Pause(f.Attempts - 1))
	} else {
		w.leaveLocked()
	}
}

func withoutFailureOf(failures []store.Failed, at store.At) []store.Failed {
	return slices.DeleteFunc(slices.Clone(failures), func(f store.Failed) bool { return f.At == at })
}

func (w *Worker) setAsideLocked(f store.Failed) {
	j := w.jobs[0]
	op := store.SetAsideMessage{Failed: f, With: j.with, Seq: j.seq}.Op(store.SetAside, w.s.Client())
	op.Sender = w.r.sender
	w.record.add(op)
	w.r.k.warnOfSetAside(w.s.Client(), f)
	w.finishLocked()
}

// finishLocked takes out the first job, which is done or set aside.
func (w *Worker) finishLocked() {
	j := w.jobs[0]
	if j.visit != nil {
		w.s.MarkVisitedRead(j.with.Name, uint64(j.seq))
	}
	if w.jobs = w.jobs[1:]; len(w.jobs) == 0 {
		w.jobs = nil // an idle id keeps no memory
	}
	w.failures = slices.DeleteFunc(w.failures, func(f store.Failed) bool { return f.At <= j.at })
	w.phase, w.begun, w.finished = waiting, max(w.begun, j.at), w.finished+1
	w.saveLocked()
	w.endRoundIfDueLocked()
}

// Flush answers once the store has all that the holder has reported, and no further message is reserved.
func (w *Worker) Flush(question uint64) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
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

// closedLocked follows the end of the session. It saves what is known, so that the next holder counts no attempt at
// the messages that were only reserved.
func (w *Worker) closedLocked() {
	if w == nil {
		return
	}
	if w.phase == running {
		w.failLocked(holderEnded)
	}
	w.leaveLocked()
}
