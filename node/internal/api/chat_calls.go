package api

import (
	"context"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/node/internal/store/lastseen"
	"imroute/node/internal/telemetry/refusal"
	"imroute/raftfsm"
)

// Calls implements a part of server.Backend. Every field is required unless its comment says otherwise.
type Calls struct {
	Coordinator *coordinator.Coordinator
	Table       *raftfsm.FSM
	Quorum      *quorum.Client
	Access      *access.Guard
	Seen        *lastseen.Tracker // may be nil

	ExportMQTT func(context.Context, wire.ClientID, Emit) error

	Ops ChatOps

	call *idempotency.Call // of the request; see For
}

// Ops is what package api contributes to Calls.
type ChatOps struct {
	Router   *routing.Router
	Refusals refusal.Recorder
	Sent     *atomic.Uint64 // counts the messages of back ends
	// Changes returns its changes, in the order of a call. The call may be nil.
	Changes func(*idempotency.Call) OpsChanges
}

// storeWait is how long a change waits for a node that writes stored conversations.
const storeWait = 5 * time.Second

// do carries out an op, and returns the store's answer.
func (a *Calls) do(ctx context.Context, op store.Op) (store.Answer, error) {
	answer, err := DoOnce(ctx, a.Coordinator, a.call, op)
	if err != nil {
		return answer, err
	}
	return answer, fullError(answer)
}

// DoOnce carries out the op of a call, unless that call or its successor has taken effect. call may be nil.
func DoOnce(ctx context.Context, k *coordinator.Coordinator, call *idempotency.Call, op store.Op) (store.Answer, error) {
	op.Stamp = call.Stamp()
	answers, err := k.DoAll(ctx, storeWait, op)
	if err != nil {
		return store.Answer{}, err
	}
	answer, applied := store.Settle(&op, answers[0])
	call.Found(applied)
	return answer, nil
}

// fullError returns nil unless an op has found no room.
func fullError(answer store.Answer) error {
	if answer.Code != wire.Full {
		return nil
	}
	return wire.Errorf(wire.Full, "%s: see `imctl cluster health` and `imctl store quota`", store.LimitOf(answer))
}
