package coordinator

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// This file counts the attempts of a Worker, and decides what follows a failure.

// retryPauses are those after the failed attempts at a message.
var retryPauses = backoff.Policy{First: 500 * time.Millisecond, Max: time.Minute}

const (
	// pauseAfterDeath follows an attempt that has ended with its process, and was the only suspect there. The jobs of other
	// ids run first then.
	pauseAfterDeath = 5 * time.Second
	// blockedPause is the time between two looks at a message that waits for an operator.
	blockedPause = 24 * time.Hour
)

// pauseOf returns how long the next attempt must wait.
func pauseOf(f *store.Failed, now time.Time) time.Duration {
	if f.IsBlocked() {
		return blockedPause
	}
	return time.UnixMilli(f.Until).Sub(now)
}

// pastAttempts describes the attempts that have ended, also those of former holders.
type pastAttempts struct {
	loaded   bool
	begun    store.At // a message up to here without a failure was begun by a holder that has died
	failures []store.Failed
	// doubt is the Attempts.Until of the former holder, until the first job is known. That holder may have begun this job,
	// and no later one: see workRecord.covers.
	doubt int64
}

func (p *pastAttempts) settleDoubt(first *job) {
	if first.stored <= p.doubt && !first.scheduled {
		p.begun = max(p.begun, first.At)
	}
	p.doubt = 0
}

func (p *pastAttempts) failureOf(at store.At) *store.Failed {
	return (&store.Attempts{Failures: p.failures}).FailureOf(at)
}

func (p *pastAttempts) add(f store.Failed) {
	p.begun, p.failures = max(p.begun, f.At), withFailure(p.failures, f)
}

func (p *pastAttempts) finish(at store.At) {
	p.begun = max(p.begun, at)
	p.failures = slices.DeleteFunc(p.failures, func(f store.Failed) bool { return f.At <= at })
}

// withFailure returns a copy in which f replaces the entry of its message.
func withFailure(failures []store.Failed, f store.Failed) []store.Failed {
	return append(slices.DeleteFunc(slices.Clone(failures), func(other store.Failed) bool { return other.At == f.At }), f)
}

// retries reports whether failed messages are tried again.
func (w *Worker) retries() bool { return w.terms.MaxAttempts > 0 }

// isFirstAttemptLocked reports whether the record can count an attempt at a job without an entry in Attempts.Failures.
func (w *Worker) isFirstAttemptLocked(j job) bool {
	return !w.retrying && j.At > w.past.begun && w.past.failureOf(j.At) == nil
}

// pastLocked describes the attempts at a job that have ended.
func (w *Worker) pastLocked(j job) store.Failed {
	past := store.Failed{At: j.At}
	if f := w.past.failureOf(j.At); f != nil {
		past = *f
	} else if j.At <= w.past.begun && !w.retrying {
		past.Attempts, past.Error, past.Deaths = 1, store.HolderEnded, 1
	}
	if past.Name = j.JobName; !w.retries() { // such a holder ends with each connection
		past.Deaths = 0
	}
	return past
}

// failureLocked describes the first job as it would be if its present attempt failed now. pause may be 0.
//
// A test may skip time as soon as it has seen the handler fail, and before the node has. That time counts for the pause.
func (w *Worker) failureLocked(why string, pause time.Duration) store.Failed {
	f := w.pastLocked(w.jobs[0])
	now := w.r.k.cfg.Clock.Actual().Add(w.skipped)
	if f.Since == 0 && w.r.k.hasQueues() {
		f.Since = now.UnixMilli()
	}
	until := now.Add(cmp.Or(pause, retryPauses.Pause(f.Attempts)))
	return store.Failed{At: f.At, Name: f.Name, Attempts: f.Attempts + 1, Error: why, Until: until.UnixMilli(), Since: f.Since}
}

// deathLocked is failureLocked for the death of the holder. It blocks no job while the cluster has no queues, because an
// operator could neither see nor resolve that.
func (w *Worker) deathLocked() store.Failed {
	past := w.pastLocked(w.jobs[0])
	pause := retryPauses.Pause(past.Attempts)
	if w.suspect.alone {
		pause = max(pause, pauseAfterDeath)
		if w.r.k.hasQueues() {
			past.Alone++
		}
	}
	f := w.failureLocked(store.HolderEnded, pause)
	f.Earlier, f.Deaths, f.Alone = past.LastError(), past.Deaths+1, past.Alone
	return f
}

func (w *Worker) failLocked(e handover.Ending) {
	f := w.failureLocked(wire.Printable(e.Text, wire.MaxStatusText), e.Pause)
	if e.State == wire.MessageFailed {
		w.setAsideLocked(f)
	} else {
		w.failedLocked(f)
	}
}

func (w *Worker) failedLocked(f store.Failed) {
	switch {
	case !w.retries():
		w.past.add(f)
		w.leaveLocked()
	case f.Attempts >= w.terms.MaxAttempts:
		w.setAsideLocked(f)
	default:
		w.past.add(f)
		w.haltLocked(pauseOf(&f, w.r.k.cfg.Clock.Now()))
		if f.Attempts > 1 { // a single failure often passes at once
			w.restLocked()
		}
	}
}

// interruptLocked follows an attempt that a move has cut short. It does not count, but the message can no longer be cancelled.
func (w *Worker) interruptLocked() {
	w.past.add(w.pastLocked(w.jobs[0]))
	w.haltLocked(retryPauses.First)
}

func (w *Worker) setAsideLocked(f store.Failed) {
	w.recordLocked(store.Finished{}, &f)
	w.r.k.log.Write(slog.LevelWarn, "set aside", "a stored message has failed, and is set aside", "client", w.s.Client().String(),
		"err", f.Error, "hint", "`imctl failed list` shows it")
	w.finishLocked()
}

// caughtUpLocked follows when the Reader has sent all messages that have waited. A failure without a job is that of a message
// which is gone. A visited group's message may still come with a replay.
func (w *Worker) caughtUpLocked() {
	if w == nil {
		return
	}
	w.past.doubt = 0
	w.past.failures = slices.DeleteFunc(w.past.failures, func(f store.Failed) bool {
		return f.Name.With.Kind != wire.ToGroup && !slices.ContainsFunc(w.jobs, func(j job) bool { return j.At == f.At })
	})
	if !slices.Equal(w.past.failures, w.record.stored.Failures) || w.record.stored.Until != w.record.standing.until {
		w.saveLocked()
	}
	w.emptiedLocked()
}
