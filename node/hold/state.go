package hold

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

// loaded is what a holder knows of its state in the store. Its values never change.
type loaded struct {
	version uint64
	size    int // of the value

	// These say which messages without a key may be retries of committed ones.
	at          uint64        // stored messages up to this one
	recentUntil time.Duration // live ones until then, by clock.Now

	void error // why this holder may write no more, or nil
}

// Load returns the id's state, or nil if it has none. After Load, the store refuses writes from all former holders, and
// retries of committed messages no longer reach Handler.Message. So call it in Kind.Open, or else before the first
// message.
//
// Load, Save and Commit are safe for concurrent use, and run one at a time. They need a cluster with the store.
func (h *Held) Load(ctx context.Context) (state []byte, err error) {
	err = h.withState(ctx, func(*loaded) error {
		state, err = h.load(ctx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("loading the state of %q: %w", h.name, err)
	}
	return state, nil
}

// Save replaces the id's state, and returns when a majority has it on disk. An empty state deletes it. The state may be
// as large as a payload, but 1 MiB at most. Save keeps no reference to it.
//
// After an error with client.ErrUnknown, the state may have been saved. The id is then given up, as it is when the state
// has changed in the store, so that the next holder loads it again. After any other error, nothing was written.
func (h *Held) Save(ctx context.Context, state []byte) error {
	if _, err := h.write(ctx, &handover.StateCall{Value: state}); err != nil {
		return fmt.Errorf("saving the state of %q: %w", h.name, err)
	}
	return nil
}

var errCommittedBefore = wire.Errorf(wire.Refused, "the message has been committed before, so its first reply counts")

// Commit saves the state together with the fact that m is done, and then answers m with reply, if m is a request. A retry
// of m gets that reply at any holder, and does not reach Handler.Message. A retry is a message that the cluster delivers
// again, or a request with the same client.KeepOnce key within 24 hours. That key with another payload is refused.
//
// Errors are those of Save. After an error, Commit has already reported the failure to the sender, and a stored message
// will come again. An id of a Kind is given up after any error, so a handler may change its variables before the call:
// Kind.Open loads them again.
func (h *Held) Commit(m client.Message, state, reply []byte) error {
	ctx := m.Context()
	done, err := h.write(ctx, &handover.StateCall{Value: state, Reply: reply, Message: h.nameOf(&m)})
	switch {
	case err != nil:
		refuse(m, err)
	case done: // the message came before Load, or while its first attempt was being committed
		if !h.answerRetry(m) {
			refuse(m, inDoubt(errCommittedBefore))
		}
		err = errCommittedBefore
	default:
		m.Reply(reply)
		return nil
	}
	if h.isOfKind() {
		h.abandonState(err)
	}
	return fmt.Errorf("committing the state of %q: %w", h.name, err)
}

func (h *Held) isOfKind() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.kind != nil
}

// withState runs one call for the state at a time, and only while the program holds the id.
func (h *Held) withState(ctx context.Context, call func(*loaded) error) error {
	takeTurn := func() bool {
		free := !h.usesState
		h.usesState = true
		return free
	}
	if ctx.Err() != nil || !h.await(ctx, takeTurn) {
		return fmt.Errorf("%w: %w", client.ErrUnavailable, context.Cause(ctx))
	}
	defer h.change(func() { h.usesState = false })
	switch known := h.loaded.Load(); {
	case known != nil && known.void != nil:
		return wire.Errorf(wire.Unavailable, "the id is being given up after an earlier write: %v", known.void)
	case !h.owns():
		return fmt.Errorf("%w: the id is lost: %w", client.ErrUnavailable, context.Cause(h.ctx))
	default:
		return call(known)
	}
}

func (h *Held) load(ctx context.Context) ([]byte, error) {
	for {
		epoch := h.State().Epoch
		r, err := h.program.cfg.Host.State(ctx, &handover.StateCall{Step: handover.LoadState, ID: h.name, Epoch: epoch})
		if err != nil && h.owns() && h.State().Epoch != epoch { // a guest has taken the id to another node
			continue
		}
		if err != nil {
			return nil, err
		}
		known := &loaded{version: r.Version, size: len(r.Value), at: r.At}
		if r.Recent {
			known.recentUntil = clock.Now() + handover.RetryWindow
		}
		if h.loaded.Store(known); known.size == 0 {
			return nil, nil
		}
		return r.Value, nil
	}
}

// write carries out a save or a commit. done says that nothing has changed, because the message was committed before.
func (h *Held) write(ctx context.Context, call *handover.StateCall) (done bool, err error) {
	if most := handover.MaxState; max(len(call.Value), len(call.Reply)) > most { // a node may take less
		return false, wire.Errorf(wire.TooLarge, "a state or reply of %d bytes: the store takes %d at most", max(len(call.Value), len(call.Reply)), most)
	}
	err = h.withState(ctx, func(known *loaded) error {
		if known == nil {
			if _, err := h.load(ctx); err != nil {
				return notWritten(err)
			}
		}
		done, err = h.writeOnce(ctx, call)
		if hasCode(err, wire.Superseded) && h.loaded.Load().size == 0 { // the store drops an empty state after a while
			if state, failed := h.load(ctx); failed == nil && state == nil {
				done, err = h.writeOnce(ctx, call)
			}
		}
		if hasCode(err, wire.Superseded) || errors.Is(err, handover.ErrInDoubt) {
			h.abandonState(err)
		}
		return err
	})
	return done, err
}

func (h *Held) writeOnce(ctx context.Context, call *handover.StateCall) (done bool, _ error) {
	next := *h.loaded.Load()
	call.Step, call.ID, call.Version, call.Next = handover.SaveState, h.name, next.version, wire.NewID()
	call.Replaces = next.size
	if m := call.Message; m != nil {
		m.Suspect = next.suspects(m)
		next.at = max(next.at, m.At)
	}
	r, err := h.program.cfg.Host.State(ctx, call)
	if refused, ok := err.(*wire.Error); err != nil && (!ok || ctx.Err() != nil || refused.Code == wire.Timeout || refused.Code == wire.Unknown) {
		return false, inDoubt(err)
	}
	if err == nil && !r.Done {
		next.version, next.size = call.Next, len(call.Value)
		h.loaded.Store(&next)
	}
	return r.Done, err
}

func hasCode(err error, code wire.Code) bool { return errors.Is(err, &wire.Error{Code: code}) }

func inDoubt(cause error) error {
	return fmt.Errorf("%w: %w: %v", client.ErrUnknown, handover.ErrInDoubt, cause)
}

// notWritten keeps the time-out of a load from being taken for that of the write after it.
func notWritten(err error) error {
	if errors.Is(err, client.ErrTimeout) || errors.Is(err, client.ErrUnknown) {
		return wire.Errorf(wire.Unavailable, "the state could not be loaded: %v", err)
	}
	return err
}

// abandonState gives the id up, because its variables may differ from the store. No further handler begins, and the
// messages that wait go to the next holder.
func (h *Held) abandonState(why error) {
	if former := h.loaded.Swap(&loaded{void: why}); former != nil && former.void != nil || h.ctx.Err() != nil {
		return
	}
	h.program.seldom.Write(slog.LevelWarn, "state", "an id is given up, because its state could not be saved", "client", h.name, "err", why)
	h.noteReason("its state could not be saved")
	h.change(func() { h.stopped = true })
	h.letGo(handover.Move, wire.Bye)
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

// suspects reports whether a message may have been committed. The id's Client drops the retries of live messages that
// it has had itself, so only those of former holders count.
func (l *loaded) suspects(m *handover.MessageName) bool {
	if m.At != 0 {
		return m.At <= l.at
	}
	return m.Key != 0 || clock.Now() < l.recentUntil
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
	return known != nil && known.suspects(h.nameOf(m)) && h.answerRetry(*m)
}

var errKeyReused = &client.Fault{
	Code: wire.FaultKeyReused,
	Text: "this key has been used for another request to this recipient: each request needs its own, and a retry must have the same content",
}

var findPauses = backoff.Policy{First: 50 * time.Millisecond, Max: time.Second}

// answerRetry returns false if the message has not been committed. Otherwise it sends the reply, or refuses the message
// if the store cannot tell for as long as the sender waits.
func (h *Held) answerRetry(m client.Message) bool {
	ctx := m.Context()
	if deadline, ok := m.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	call := &handover.StateCall{Step: handover.FindReply, ID: h.name, Message: h.nameOf(&m)}
	call.Message.Suspect = true
	for try := 0; ; try++ {
		r, err := h.program.cfg.Host.State(ctx, call)
		switch {
		case err == nil && r.KeyReused:
			m.Refuse(errKeyReused)
			return true
		case err == nil && r.Done:
			m.Reply(r.Value)
			return true
		case err == nil:
			return false
		case !clock.Sleep(ctx, findPauses.Pause(try)):
			refuse(m, inDoubt(err))
			return true
		}
	}
}
