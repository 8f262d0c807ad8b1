package hold

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// This file keeps a message that has changed the state from reaching a handler again.

// runningMessage is the message that Handler.Message has, in an id that has loaded its state.
type runningMessage struct {
	id   wire.MessageID
	name handover.MessageName // differs from id after SkipRetry

	wasSaved  atomic.Bool // the store has a receipt for it, without a reply
	committed atomic.Bool
	declines  atomic.Bool // the answer of its commit is an error

	absentAt uint64 // a version of the state at which the store had no receipt for it; 0: none is known
}

// completeCall lets a save count for the running request with a key, and a commit replace that save's receipt. It reports
// whether the call concerns that message. r may be nil.
func (r *runningMessage) completeCall(call *handover.StateCall) (concerned bool) {
	switch {
	case r == nil || r.committed.Load():
		return false
	case call.Message != nil:
		concerned = call.Message.ID == r.name.ID
		call.Message.WasSaved = concerned && r.wasSaved.Load()
		return concerned
	case r.name.Digest == 0 || r.wasSaved.Load():
		return false
	}
	call.Message = new(r.name)
	call.Message.Unanswered = true
	return true
}

func (r *runningMessage) noteWrite(call *handover.StateCall) {
	if call.Message.Unanswered {
		r.wasSaved.Store(true)
	} else {
		r.committed.Store(true)
	}
}

// SkipRetry is for a caller that retries a request without a key, and names the first attempt in its payload. Handler.Message
// calls it first. It returns true if an attempt was committed within the last two minutes: m then has that reply, and the
// handler must return. Otherwise a Commit of m also counts for the first attempt. Only a Go program can name an attempt
// of a session other than its present one.
func (h *Held) SkipRetry(m client.Message, first wire.MessageID) bool {
	running := h.running.Load()
	if running == nil || running.id != m.ID || m.At != 0 || m.Key != 0 {
		return false
	}
	if first.Instance != m.ID.Instance && !ondemand.IsInternal(m.From) {
		m.Refuse(errors.New("the request names the first attempt of another caller"))
		return true
	}
	h.running.Store(&runningMessage{id: m.ID, name: handover.MessageName{ID: first}})
	h.senders.suspectUnlisted() // the first attempt may still arrive
	return h.answerSuspect(m)
}

// reportLateRefusal follows a handler that has refused a message after its commit. The caller of a request has its reply by then.
func (h *Held) reportLateRefusal(why error) {
	if running := h.running.Load(); running != nil && running.committed.Load() && !running.declines.Load() && h.lostState() == nil {
		h.program.seldom.Write(slog.LevelError, "late refusal", "a handler has refused a message after its commit, which still counts",
			"client", h.name, "err", why, "hint", "pass what the handler sends to Commit, so that it is stored with the state")
	}
}

// refuse tells the sender of a message why it was not committed. The caller of a request learns whether it may have been.
func refuse(m client.Message, err error) {
	_, isRequest := m.Deadline()
	switch {
	case isRequest && errors.Is(err, handover.ErrInDoubt):
		m.Refuse(&client.Fault{Code: wire.FaultLost, Text: err.Error()})
	case isRequest && (errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrOverloaded) || hasCode(err, wire.Superseded)):
		m.Refuse(&client.Fault{Code: wire.FaultDropped, Text: err.Error()})
	default:
		m.Refuse(err)
	}
}

func (h *Held) nameOf(m *client.Message) *handover.MessageName {
	if running := h.running.Load(); running != nil && running.id == m.ID {
		return new(running.name)
	}
	name := &handover.MessageName{ID: m.ID, Key: m.Key, At: m.At, Digest: m.KeyCheck.Digest, FormerKey: m.KeyCheck.Former}
	switch sender := (wire.ClientID{ID: m.From}).User(); {
	case m.At == 0:
	case m.Kind == wire.ToGroup:
		name.Stored = wire.Ref{Kind: wire.ToGroup, To: m.Group, Seq: m.Seq}
	case sender == h.ID().User() && m.To != "": // another device of this user has sent it
		name.Stored = wire.Ref{To: m.To, Seq: m.Seq}
	default:
		name.Stored = wire.Ref{To: sender, Seq: m.Seq}
	}
	return name
}

// suspects reports whether a message may have been committed.
func (h *Held) suspects(l *loaded, m *handover.MessageName) bool {
	if m.At != 0 {
		return m.At <= l.at
	}
	return m.Key != 0 || h.senders.noveltyOf(m.ID) == isSuspect
}

// noteCommit precedes the write of a message, and tells the store how closely to look for an earlier one.
func (h *Held) noteCommit(m *handover.MessageName) {
	switch {
	case m.At != 0:
	case m.Key != 0:
		m.Suspect = true
	default:
		was := h.senders.commit(m.ID)
		m.Suspect, m.IsNew = was == isSuspect, was == isNew
	}
}

var errNoKeys = errors.New(handover.TextNoKeys)

// intercept deals with a message that must not reach the handler: it has been committed, or it has a key that nothing
// would check.
func (h *Held) intercept(m *client.Message) bool {
	known := h.loaded.Load()
	if known == nil && m.Key != 0 {
		m.Refuse(errNoKeys)
		return true
	}
	if known == nil {
		return false
	}
	running := &runningMessage{id: m.ID, name: *h.nameOf(m)}
	if h.suspects(known, &running.name) {
		if h.answerSuspect(*m) {
			return true
		}
		running.absentAt = known.version
	}
	h.running.Store(running)
	return false
}

var errKeyReused = &client.Fault{
	Code: wire.FaultKeyReused,
	Text: "this key has been used for another request to this recipient: each request needs its own, and a retry must have the same content",
}

var errKeyOfJob = &client.Fault{
	Code: wire.FaultKeyReused,
	Text: "a job for this recipient has been stored with this key, and a job keeps no reply: ask for its status, or send it again as a job",
}

var errNoReply = errors.New("a request with this key has already changed the state. Its handler has used Save, so its reply was not stored: " +
	"only Commit does that")

var findPauses = backoff.Policy{First: 50 * time.Millisecond, Max: time.Second}

// answerSuspect is answerRetry for a message that has not reached the handler. Its first attempt may still wait for its write.
func (h *Held) answerSuspect(m client.Message) bool {
	if m.Key == 0 || h.sharesKey(m.Key) {
		h.awaitShared(h.ctx)
	}
	return h.answerRetry(m)
}

// learnLatest takes handover.StateResult.IsLatest, unless another goroutine has begun a write since the holder knew before.
func (h *Held) learnLatest(before *loaded, id wire.MessageID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.usesState && h.loaded.Load() == before {
		h.senders.learnLatest(id)
	}
}

// answerRetry returns false if the message has not been committed. Otherwise it sends the reply, or refuses the message
// if the store cannot tell for as long as the sender waits.
func (h *Held) answerRetry(m client.Message) bool {
	m = h.answeredAtOnce(m)
	ctx := m.Context()
	if deadline, ok := m.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	call := &handover.StateCall{Step: handover.FindReply, ID: h.name, Message: h.nameOf(&m)}
	call.Message.Suspect = true
	before := h.loaded.Load()
	for try := 0; ; try++ {
		r, err := h.program.cfg.Host.State(ctx, call)
		switch {
		case err == nil && r.KeyReused:
			m.Refuse(errKeyReused)
			return true
		case err == nil && r.KeyOfJob:
			m.Refuse(errKeyOfJob)
			return true
		case err == nil && r.Unanswered:
			m.Refuse(errNoReply)
			return true
		case err == nil && r.Done:
			sendStoredAnswer(m, r.Value)
			return true
		case err == nil:
			if r.IsLatest {
				h.learnLatest(before, call.Message.ID)
			}
			return false
		case !clock.Sleep(ctx, findPauses.Pause(try)):
			refuse(m, inDoubt(err))
			return true
		}
	}
}
