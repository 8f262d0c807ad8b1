package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// A holder answers from its variables, so it must lose its id when an operator deletes or restores the state. Each node
// lists the sessions that have loaded a state, and the operator's command has all nodes close them.
//
// Invariant: a session is listed before its state is read, and the command closes sessions after the store has changed. So
// a holder is either closed, or has read the new state.

// openStates has the sessions of this node whose holders have loaded a state. Its methods are safe for concurrent use.
type openStates struct {
	mu     sync.Mutex
	byUser map[wire.ClientID][]ownership.Holder
}

func userOfID(id wire.ClientID) wire.ClientID { return wire.ClientID{Tenant: id.Tenant, ID: id.User()} }

func (o *openStates) add(s ownership.Holder) {
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case <-s.Fenced(): // remove may have come first
		return
	default:
	}
	if o.byUser == nil {
		o.byUser = map[wire.ClientID][]ownership.Holder{}
	}
	if user := userOfID(s.Client()); !slices.Contains(o.byUser[user], s) {
		o.byUser[user] = append(o.byUser[user], s)
	}
}

func (o *openStates) remove(s ownership.Holder) {
	o.mu.Lock()
	defer o.mu.Unlock()
	user := userOfID(s.Client())
	if rest := slices.DeleteFunc(o.byUser[user], func(other ownership.Holder) bool { return other == s }); len(rest) > 0 {
		o.byUser[user] = rest
	} else {
		delete(o.byUser, user)
	}
}

func (o *openStates) ofUser(user wire.ClientID) []ownership.Holder {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.byUser[user])
}

func (o *openStates) all() (sessions []ownership.Holder) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, ofUser := range o.byUser {
		sessions = append(sessions, ofUser...)
	}
	return sessions
}

// statesRequest is a wire.CallStates. It has Loads with Epoch, or Deleted, or Restored, or Repaired.
type statesRequest struct {
	Loads    *wire.ClientID `cbor:"1,keyasint,omitempty"` // an id whose session is to be listed
	Epoch    wire.Epoch     `cbor:"2,keyasint,omitempty"`
	Deleted  *wire.ClientID `cbor:"3,keyasint,omitempty"` // a user
	Restored bool           `cbor:"4,keyasint,omitempty"`
	Repaired *wire.ClientID `cbor:"5,keyasint,omitempty"` // one id; needs raftfsm.ProgramFeatureLevel
	Removed  bool           `cbor:"6,keyasint,omitempty"` // with Repaired: the id is to have no state
}

const stateDeleted = "its state was deleted"

func (k *Coordinator) handleStates(ctx context.Context, _ wire.NodeID, q *statesRequest) (_ *struct{}, err error) {
	switch {
	case q.Loads != nil:
		k.listStateHere(*q.Loads, q.Epoch)
	case q.Deleted != nil:
		err = k.closeStates(ctx, k.openStates.ofUser(*q.Deleted), stateDeleted)
	case q.Repaired != nil:
		why := "an operator has replaced its state, or has tried to"
		if q.Removed {
			why = stateDeleted
		}
		isSibling := func(s ownership.Holder) bool { return s.Client() != *q.Repaired }
		err = k.closeStates(ctx, slices.DeleteFunc(k.openStates.ofUser(userOfID(*q.Repaired)), isSibling), why)
	case q.Restored:
		err = k.closeStates(ctx, k.openStates.all(), "its state was restored from a backup")
		k.eachWorker((*Worker).rereadLocked)
	}
	return &struct{}{}, err
}

// listState precedes each read of a state for its holder. A guest that is changing its node calls the next one, while the
// id's session is still at the former one.
func (k *Coordinator) listState(ctx context.Context, id wire.ClientID, epoch wire.Epoch) {
	if k.listStateHere(id, epoch) {
		return
	}
	if route, found := k.cfg.Table.Lookup(id); found && route.Node != k.cfg.Self {
		ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
		// After a failure, the id is listed when it arrives here: see checkState.
		_ = k.cfg.Quorum.Ask(ctx, route.Node, wire.CallStates, &statesRequest{Loads: &id, Epoch: epoch}, &struct{}{})
	}
}

func (k *Coordinator) listStateHere(id wire.ClientID, epoch wire.Epoch) (found bool) {
	l := k.cfg.Router.Incarnation()
	if l == nil {
		return false
	}
	s := l.Find(id, epoch)
	if s != nil {
		k.openStates.add(s)
	}
	return s != nil
}

// checkState carries out handover.CheckState.
func (k *Coordinator) checkState(ctx context.Context, id wire.ClientID, call *handover.StateCall) (result handover.StateResult, _ error) {
	k.listState(ctx, id, call.Epoch)
	release, err := k.loads.take(ctx, min(call.Replaces, handover.MaxState))
	if err != nil {
		return result, err
	}
	defer release()
	s, err := store.ReadIDState(k.asking(ctx), id)
	if s != nil && len(s.Value) > 0 {
		result.Version = s.Version
	}
	return result, err
}

// closeStates returns when the holders of some sessions have lost their ids.
func (k *Coordinator) closeStates(ctx context.Context, sessions []ownership.Holder, why string) error {
	for _, s := range sessions {
		for _, r := range k.readersOf(userOfID(s.Client())) {
			r.mu.Lock()
			if r.work != nil && sessionOf(r) == s {
				r.work.next.never = true
				r.work.rereadLocked()
			}
			r.mu.Unlock()
		}
		s.Close(wire.Kicked, why)
	}
	for _, s := range sessions {
		select {
		case <-s.Fenced():
		case <-ctx.Done():
			return wire.Errorf(wire.Timeout, "the holder of %s has not confirmed the loss of its id", s.Client())
		}
	}
	return nil
}

// ReleaseDeleted follows the deletion of a user's rows. It returns when all ids of that user which had loaded a state are lost.
func (k *Coordinator) ReleaseDeleted(ctx context.Context, user wire.ClientID) error {
	return k.tellOfStates(ctx, &statesRequest{Deleted: &user})
}

// ReleaseRepaired follows an operator's change of one id's state. It returns when the id is lost, if it had loaded the state.
func (k *Coordinator) ReleaseRepaired(ctx context.Context, id wire.ClientID, removed bool) error {
	return k.tellOfStates(ctx, &statesRequest{Repaired: &id, Removed: removed})
}

// ReleaseRestored follows a restore. It returns when all ids which had loaded a state are lost. The other ids begin again
// with the jobs that the store has now.
func (k *Coordinator) ReleaseRestored(ctx context.Context) error {
	return k.tellOfStates(ctx, &statesRequest{Restored: true})
}

func (k *Coordinator) tellOfStates(ctx context.Context, q *statesRequest) error {
	if !k.driver.Exists() {
		return nil
	}
	if err := k.cfg.Quorum.Refresh(ctx); err != nil { // a node that has just come up may have holders
		return err
	}
	silent := allnodes.Await(ctx, k.cfg.Table, func(ctx context.Context, node wire.NodeID) error {
		err := k.cfg.Quorum.Ask(ctx, node, wire.CallStates, q, &struct{}{})
		if !k.hasQueues() && errors.Is(err, &wire.Error{Code: wire.Refused}) { // a node of 0.10.0 has no list
			return nil
		}
		return err
	})
	if len(silent) > 0 {
		return fmt.Errorf("node %s: %w", silent[0].Node.Name, silent[0].Err)
	}
	return nil
}
