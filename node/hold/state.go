package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/transport/handover"
)

// loaded is what a holder knows of its state in the store. Its values never change.
type loaded struct {
	version uint64
	size    int  // of the value
	seen    bool // the value is empty, or Load has given it to the program
	isOwn   bool // this holder has written the value

	at uint64 // stored messages up to this one may be retries of committed ones

	void error // why this holder may write no more, or nil
}

// Load returns the id's state, or nil if it has none. After Load, the store refuses writes from all former holders, and
// retries of committed messages no longer reach Handler.Message. So call it in Kind.Open, or use Handler.Load. A write that
// begins before Load has returned is refused, unless the id has no state.
//
// If an operator replaces, deletes or restores the state, the id is lost with client.ErrKicked before that command returns.
//
// Load, Save and Commit are safe for concurrent use, and run one at a time. They need a cluster with the store.
func (h *Held) Load(ctx context.Context) (state []byte, err error) {
	h.awaitShared(ctx)
	err = h.withState(ctx, func(*loaded) error {
		state, err = h.load(ctx, true)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("loading the state of %q: %w", h.name, err)
	}
	return state, nil
}

// loadFor gives the state to Handler.Load, if there is one.
func (h *Held) loadFor(ctx context.Context, handler *Handler) error {
	if handler.Load == nil {
		return nil
	}
	state, err := h.Load(ctx)
	if err != nil {
		return err
	}
	return handler.Load(h, state)
}

// Save replaces the id's state and stores messages in its name, all or nothing. It returns when a majority has them on disk.
// An empty state deletes it. The state may be as large as a payload, but 1 MiB at most. There may be 1,000 messages with
// 4 MiB together. Save keeps no reference to its arguments.
//
// The write does not end with ctx, so a caller that hangs up cannot leave its outcome open. After an error with
// client.ErrUnknown, it may have taken effect. After any other error, nothing was written. In both cases the id is given up,
// because the program's variables may differ from the store, and its next holder loads the state again.
//
// If the handler of a request with a key saves, a retry of that request is refused. Use Commit to give the retry its reply.
func (h *Held) Save(ctx context.Context, state []byte, messages ...client.Outgoing) error {
	call := &handover.StateCall{Value: state}
	if done, err := h.write(call, h.prepare(ctx, call, messages)); err != nil || done {
		err = cmp.Or[error](err, errCommittedBefore)
		return fmt.Errorf("saving the state of %q: %w", h.name, err)
	}
	return nil
}

var errCommittedBefore = wire.Errorf(wire.Refused, "the message has been committed before, so its first reply counts")

// Commit is Save that also stores the fact that m is done, and then answers m with reply, if m is a request. So put all that
// the handler sends into messages: it is then sent once, and only if the state has changed too.
//
// A retry of m gets that reply at any holder, and does not reach Handler.Message. A retry is a message that the cluster delivers
// again, or a request with the same client.KeepOnce key within 24 hours. That key with another payload is refused.
//
// Errors are those of Save. After an error, Commit has already reported the failure to the sender, and a stored message
// will come again. After a success it never does: if the handler still refuses it, it is listed as failed. With
// Kind.ShareWrites, the commit of a request returns nil at once, and only the sender learns of an error.
func (h *Held) Commit(m client.Message, state, reply []byte, messages ...client.Outgoing) error {
	return h.commit(m, state, storedAnswerOf(reply), messages)
}

// commit takes the answer in its stored form.
func (h *Held) commit(m client.Message, state, answer []byte, messages []client.Outgoing) error {
	m = h.answeredAtOnce(m)
	call := &handover.StateCall{Value: state, Reply: answer, Message: h.nameOf(&m)}
	unfit := h.prepare(m.Context(), call, messages)
	if unfit == nil && h.share(m, call) {
		return nil
	}
	done, err := h.write(call, unfit)
	return h.answerCommit(m, answer, done, err)
}

// answerCommit tells the sender of m the outcome of its write.
func (h *Held) answerCommit(m client.Message, answer []byte, done bool, err error) error {
	switch {
	case err != nil:
		refuse(m, err)
	case done: // the message came before Load, or while its first attempt was being committed
		if !h.answerRetry(m) {
			refuse(m, inDoubt(errCommittedBefore))
		}
		err = errCommittedBefore
	default:
		sendStoredAnswer(m, answer)
		return nil
	}
	return fmt.Errorf("committing the state of %q: %w", h.name, err)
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
		return h.lostState()
	case !h.owns():
		return fmt.Errorf("%w: the id is lost: %w", client.ErrUnavailable, context.Cause(h.ctx))
	default:
		return call(known)
	}
}

func (h *Held) load(ctx context.Context, seen bool) ([]byte, error) {
	h.beganLoad.Store(true)
	for {
		epoch := h.State().Epoch
		r, err := h.program.cfg.Host.State(ctx, &handover.StateCall{Step: handover.LoadState, ID: h.name, Epoch: epoch})
		if err != nil && h.owns() && h.State().Epoch != epoch { // a guest has taken the id to another node
			continue
		}
		if err != nil {
			return nil, err
		}
		known := &loaded{version: r.Version, size: len(r.Value), seen: seen || len(r.Value) == 0, at: r.At}
		h.senders.reset(r.Recent)
		if h.loaded.Store(known); known.size == 0 {
			return nil, nil
		}
		return r.Value, nil
	}
}

// checkTime limits how long an outage of the store delays an id that changes its node.
const checkTime = time.Second

var errStateReplaced = wire.Errorf(wire.Kicked, "its state was deleted, restored or loaded by another holder while the id changed its node")

// isStateReplaced follows a login at another node, and precedes the next handler. That node must know of the state, so that it
// releases the id after a deletion or a restore. One of these may also have happened between the two sessions.
func (h *Held) isStateReplaced(ctx context.Context) bool {
	if !h.beganLoad.Load() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	known := h.loaded.Load()
	call := &handover.StateCall{Step: handover.CheckState, ID: h.name, Epoch: h.State().Epoch}
	var expected uint64
	if known != nil && known.size > 0 {
		expected, call.Replaces = known.version, known.size
	}
	r, err := h.program.cfg.Host.State(ctx, call)
	h.mu.Lock()
	defer h.mu.Unlock()
	overlapped := h.usesState || h.loaded.Load() != known // such a call changes the version, and notices a replaced state itself
	return err == nil && known != nil && known.void == nil && !overlapped && r.Version != expected
}

var errUnseen = wire.Errorf(wire.Unavailable, "the id has a state that the program has not loaded yet, and a write would replace it: "+
	"call Load in Kind.Open, or set Handler.Load")

// write carries out a save or a commit. done says that nothing has changed, because the message was committed before. Unless
// the program is still to load its variables, it gives the id up if those may now differ from the store. unfit is the result
// of prepare.
func (h *Held) write(call *handover.StateCall, unfit error) (done bool, err error) {
	before := h.loaded.Load()
	wasSeen := before != nil && before.seen
	ctx := h.ctx
	h.awaitShared(ctx)
	err = h.withState(ctx, func(known *loaded) error {
		if known == nil && unfit == nil {
			if _, err := h.load(ctx, false); err != nil {
				unfit = notWritten(err)
			}
		}
		if unfit == nil && !wasSeen && h.loaded.Load().size > 0 && !h.loaded.Load().isOwn {
			return errUnseen
		}
		if err = unfit; err == nil {
			done, err = h.writeLoaded(ctx, call)
		}
		h.abandonUnlessWritten(done, err)
		return err
	})
	return done, err
}

func (h *Held) abandonUnlessWritten(done bool, err error) {
	if err != nil {
		h.abandonState(err)
	} else if done {
		h.abandonState(errCommittedBefore)
	}
}

// prepare completes a call, or returns why it must not be written.
func (h *Held) prepare(ctx context.Context, call *handover.StateCall, messages []client.Outgoing) error {
	if err := h.awaitOthersWrites(); err != nil {
		return err
	}
	if most := handover.MaxState; max(len(call.Value), len(call.Reply)) > most { // a node may take less
		return wire.Errorf(wire.TooLarge, "a state or reply of %d bytes: the store takes %d at most", max(len(call.Value), len(call.Reply)), most)
	}
	if call.Step = handover.SaveState; len(messages) == 0 {
		return nil
	}
	call.Step, call.Epoch, call.ForUser = handover.SaveAndSend, h.State().Epoch, h.link.Public || h.link.HidesSender
	for i := range messages {
		m, why := h.link.Outgoing(ctx, messages[i])
		if why != nil {
			return m.Refusal(i, why)
		}
		call.Messages = append(call.Messages, m)
	}
	return handover.CheckOutgoing(call.Messages)
}

func (h *Held) writeLoaded(ctx context.Context, call *handover.StateCall) (done bool, err error) {
	running := h.running.Load()
	concerned := running.completeCall(call)
	if m := call.Message; m != nil {
		h.noteCommit(m)
		if concerned && running.absentAt == h.loaded.Load().version {
			m.IsNew = true
		}
	}
	done, err = h.writeCall(ctx, call)
	if concerned && err == nil && !done {
		running.noteWrite(call)
	}
	return done, err
}

// writeCall loads again if the store may have dropped an empty state, as it does after a while.
func (h *Held) writeCall(ctx context.Context, call *handover.StateCall) (done bool, err error) {
	if done, err = h.writeOnce(ctx, call); !hasCode(err, wire.Superseded) || h.loaded.Load().size > 0 {
		return done, err
	}
	if state, failed := h.load(ctx, false); failed != nil || state != nil {
		h.abandonState(err) // with the version of that load, the next write would replace a state that the program has never seen
		return false, err
	}
	h.senders.suspectUnlisted() // the load has forgotten the commits that wait for their write
	suspectAll(call)
	return h.writeOnce(ctx, call)
}

// suspectAll makes the store look for the receipts of a call. What the holder knew of them was true only for its former version.
func suspectAll(call *handover.StateCall) {
	if m := call.Message; m != nil {
		m.Suspect, m.IsNew = true, false
	}
	for _, a := range call.Earlier {
		a.Message.Suspect, a.Message.IsNew = true, false
	}
}

func (h *Held) writeOnce(ctx context.Context, call *handover.StateCall) (done bool, _ error) {
	next := *h.loaded.Load()
	call.ID, call.Version, call.Next = h.name, next.version, wire.NewID()
	call.Replaces = next.size
	if m := call.Message; m != nil {
		m.Suspect = m.Suspect || m.At != 0 && m.At <= next.at
		next.at = max(next.at, m.At)
	}
	r, err := h.program.cfg.Host.State(ctx, call)
	if refused, ok := err.(*wire.Error); err != nil && (!ok || ctx.Err() != nil || refused.Code == wire.Timeout || refused.Code == wire.Unknown) {
		return false, inDoubt(err)
	}
	if err == nil && !r.Done {
		next.version, next.size, next.isOwn = call.Next, len(call.Value), true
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

// lostState returns an error if the program's variables may differ from the store.
func (h *Held) lostState() error {
	if known := h.loaded.Load(); known != nil && known.void != nil {
		return wire.Errorf(wire.Unavailable, "the id is being given up after an earlier write: %v", known.void)
	}
	return nil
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
