package replay

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// A message to many may not reach the sessions of a node: its lane is full, it times out there, or the node refuses it.
// Only the sender's node knows all of these cases. It keeps the addresses of such messages, and reports them until the
// other node has answered or ended. That node then gives their recipients a gap.

const (
	// maxLostAddresses bounds a report. A further address stands for its whole tenant.
	maxLostAddresses = 1024
	// lossPause follows each report, so that an overloaded node gets few.
	lossPause = 100 * time.Millisecond
)

// Address is where a message to many went.
type Address struct {
	Tenant string    `cbor:"1,keyasint,omitempty"`
	Kind   wire.Kind `cbor:"2,keyasint"`
	To     string    `cbor:"3,keyasint,omitempty"`
}

// losses has the addresses that are yet to be reported. A node has an entry while its goroutine runs.
type losses struct {
	mu sync.Mutex
	by map[source]map[Address]struct{}
}

// LostOnTheWay implements routing.Replay.
func (sv *Service) LostOnTheWay(to wire.NodeID, m *wire.Forward) {
	sv.NoteLoss(to, m.Incarnation, Address{Tenant: m.Tenant, Kind: m.Kind, To: m.To})
}

// NoteLoss follows when an incarnation may not have got a message to many from this node. It does not block.
func (sv *Service) NoteLoss(node wire.NodeID, incarnation wire.Incarnation, a Address) {
	ls, to := &sv.losses, source{node, incarnation}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	lost, running := ls.by[to]
	if _, known := lost[a]; known {
		return
	}
	if !running {
		if ls.by == nil {
			ls.by = map[source]map[Address]struct{}{}
		}
		lost = map[Address]struct{}{}
		ls.by[to] = lost
		sv.tasks.Go(func() { sv.reportLosses(to) })
	}
	if len(lost) >= maxLostAddresses {
		a.Kind, a.To = wire.ToAll, ""
	}
	lost[Address{strings.Clone(a.Tenant), a.Kind, strings.Clone(a.To)}] = struct{}{}
}

func (sv *Service) reportLosses(to source) {
	for lost := sv.losses.take(to); len(lost) > 0; lost = sv.losses.take(to) {
		q := Request{Step: stepLose, Incarnation: to.incarnation, Lost: lost}
		for pending := true; pending; {
			ctx, cancel := context.WithTimeout(sv.ctx, announceTimeout)
			pending = sv.lives(to) && sv.cfg.Quorum.Ask(ctx, to.node, wire.CallReplay, q, new(Reply)) != nil
			cancel()
			if !clock.Sleep(sv.ctx, lossPause) {
				return
			}
		}
	}
}

// take removes the addresses of a node. If there are none, the caller must return.
func (ls *losses) take(to source) []Address {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	lost := slices.Collect(maps.Keys(ls.by[to]))
	if clear(ls.by[to]); len(lost) == 0 {
		delete(ls.by, to)
	}
	return lost
}

// AwaitLosses returns nil when a node has all reports of this one. It is the last step of a flush, so that no list
// counts as complete before its report has come.
func (sv *Service) AwaitLosses(ctx context.Context, node wire.NodeID) error {
	incarnation, _ := sv.cfg.Table.Incarnation(node)
	for {
		sv.losses.mu.Lock()
		_, running := sv.losses.by[source{node, incarnation}]
		sv.losses.mu.Unlock()
		if !running {
			return nil
		}
		if !clock.Sleep(ctx, retryPause) {
			return context.Cause(ctx)
		}
	}
}
