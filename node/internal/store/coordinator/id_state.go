package coordinator

import (
	"context"
	"log/slog"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// stateTimeout is how long an op for the state of an id waits for a writer. It outlasts an election, because a write
// with an unknown outcome costs the id.
const stateTimeout = 10 * time.Second

// State carries out the call of a Go program. After a save, wire.Timeout and the end of ctx leave the outcome open.
func (k *Coordinator) State(ctx context.Context, call *handover.StateCall) (handover.StateResult, error) {
	id := wire.ClientID{ID: call.ID}
	switch {
	case call.Step == handover.LoadState:
		return k.loadState(ctx, id, call.Epoch)
	case call.Step == handover.SaveState, call.Step == handover.SaveAndSend, call.Step == handover.SaveShared && k.hasQueues():
		return k.saveState(ctx, id, call)
	case call.Step == handover.CheckState:
		return k.checkState(ctx, id, call)
	case call.Step == handover.FindReply && call.Message != nil:
		return store.FindReply(k.asking(ctx), id, call.Message, k.cfg.Clock.Now())
	}
	return handover.StateResult{}, wire.Errorf(wire.BadRequest, "this node does not know step %d of a call for state", call.Step)
}

// loadState reveals the new version only to a session that still has the route afterwards. A successor's load
// comes later then, and makes that version void. So the fence needs neither a clock nor stored epochs, which another
// cluster with the same database would not continue.
func (k *Coordinator) loadState(ctx context.Context, id wire.ClientID, epoch wire.Epoch) (none handover.StateResult, _ error) {
	k.listState(ctx, id, epoch)
	size, err := k.fenceState(ctx, id)
	if err != nil {
		return none, err
	}
	release, err := k.loads.take(ctx, size)
	if err != nil {
		return none, err
	}
	defer release()
	s, err := store.ReadIDState(k.asking(ctx), id)
	if err != nil {
		return none, err
	}
	if s == nil {
		return none, wire.Errorf(wire.Unavailable, "the state was deleted or restored while it was being loaded: try again")
	}
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	at, err := k.cfg.Quorum.Locate(ctx, id)
	if err != nil {
		return none, wire.Errorf(wire.Unavailable, "the cluster cannot confirm who holds the id: %v", err)
	}
	if !at.Found || at.Route.Epoch != epoch {
		return none, wire.Errorf(wire.NotOwner, "this program does not hold the id any more")
	}
	return handover.StateResult{Value: s.Value, Version: s.Version, At: uint64(s.At), Recent: s.HasRecentReceipts(k.cfg.Clock.Now())}, nil
}

// fenceState gives the state of an id a new version. It returns how large the value is at most.
func (k *Coordinator) fenceState(ctx context.Context, id wire.ClientID) (size int, _ error) {
	if k.cfg.Table.FeatureLevel() < raftfsm.ProgramFeatureLevel {
		_, err := k.doForState(ctx, store.LoadStateOp(id))
		return handover.MaxState, err
	}
	a, err := k.doForState(ctx, store.FenceStateOp(id))
	return int(a.Seq), err
}

func (k *Coordinator) saveState(ctx context.Context, id wire.ClientID, call *handover.StateCall) (none handover.StateResult, _ error) {
	switch most := min(k.cfg.Router.MaxPayload, handover.MaxState); {
	case len(call.Value) > most:
		return none, wire.Errorf(wire.TooLarge, "a state of %d bytes: the cluster takes %d at most", len(call.Value), most)
	case len(call.Reply) > most:
		return none, wire.Errorf(wire.TooLarge, "a reply of %d bytes: a commit takes %d at most", len(call.Reply), most)
	}
	release, err := k.saves.take(ctx, call.Size())
	if err != nil {
		return none, err
	}
	defer release()
	saving := store.Saving{Version: call.Version, Next: call.Next, Replaces: call.Replaces, Value: call.Value, Reply: call.Reply}
	if saving.Parts, err = k.partsOf(ctx, call); err != nil {
		return none, err
	}
	if m := call.Message; m != nil {
		saving.Receipt, saving.Reply = k.receiptToWrite(m), store.ReplyToStore(m, call.Reply)
		saving.Completes = m.WasSaved && k.hasQueues()
	}
	for _, a := range call.Earlier {
		if a.Message == nil || a.Message.At != 0 {
			return none, wire.Errorf(wire.BadRequest, "only requests can share a write")
		}
		saving.Earlier = append(saving.Earlier, store.Answered{Receipt: k.receiptToWrite(a.Message), Reply: store.ReplyToStore(a.Message, a.Reply)})
	}
	committed := func() {}
	if call.Message != nil && call.Message.At != 0 && k.hasQueues() {
		saving.Finishes = true
		if committed, err = k.beginCommit(ctx, id, &saving); err != nil {
			return none, err
		}
	}
	a, err := k.doForState(ctx, saving.Op(id))
	switch {
	case a.Code == wire.OK:
		committed()
		for i := range saving.Parts {
			if part := &saving.Parts[i]; part.Kind == store.Send && k.mayReachShares(part) {
				k.clients.KeptToShares(part)
			}
		}
	case a.Seq != 0:
		return none, refusalByStore(call.Messages, a)
	case a.Code == wire.Superseded:
		return none, wire.Errorf(a.Code, "the state has changed since this holder loaded it: another holder has it, or it was deleted or restored")
	case a.Code == wire.Gone:
		return handover.StateResult{Done: true}, nil
	case a.Code == wire.Full && len(call.Messages) > 0:
		return none, wire.Errorf(a.Code, "the state and its %d messages do not fit: %s", len(call.Messages), store.LimitOf(a))
	}
	return none, err
}

func (k *Coordinator) receiptToWrite(m *handover.MessageName) *store.Receipt {
	r := store.ReceiptOf(m, k.cfg.Clock.Now())
	r.IsNew = m.IsNew && m.At == 0 && !m.WasSaved && k.hasQueues() // all members of the store must decide alike
	return r
}

// doForState returns an error unless the op is answered OK.
func (k *Coordinator) doForState(ctx context.Context, op store.Op) (store.Answer, error) {
	answers, err := k.doTogether(ctx, stateTimeout, []store.Op{op})
	if err != nil {
		return store.Answer{}, err
	}
	switch a := answers[0]; a.Code {
	case wire.OK:
		return a, nil
	case wire.Full:
		return a, wire.Errorf(wire.Full, "%s", store.LimitOf(a))
	default:
		return a, wire.Errorf(a.Code, "the store has not taken the state")
	}
}

// expiryTick is the time between two looks for receipts that have expired.
const expiryTick = 30 * time.Second

// keepExpiring deletes what store.Expiries finds, while this node is elected.
func (k *Coordinator) keepExpiring() {
	var expiries store.Expiries
	var timeline store.Timeline
	for clock.Sleep(k.ctx, expiryTick) {
		c := k.elected()
		if c == nil || c.Timeline() != timeline { // another writer, or a restore, may have brought earlier entries
			expiries = store.Expiries{}
		}
		if c == nil {
			continue
		}
		timeline = c.Timeline()
		if err := k.expire(c, &expiries); err != nil && k.ctx.Err() == nil {
			expiries = store.Expiries{}
			k.log.Write(slog.LevelWarn, "receipts", "replies of old commits stay in the store; trying again", "err", err)
		}
	}
}

func (k *Coordinator) expire(c store.Storage, expiries *store.Expiries) error {
	for k.elected() == c {
		// A failed look is an outage of the store, which others report.
		ops, _ := expiries.Look(askingWriter(k.ctx, c), k.cfg.Clock.Now())
		if len(ops) == 0 {
			break
		}
		answers, err := k.DoAll(k.ctx, defaultTimeout, ops...)
		if err != nil {
			return err
		}
		if code := answers[0].Code; code != wire.OK { // the writer refuses all of them or none
			return &wire.Error{Code: code}
		}
	}
	return nil
}
