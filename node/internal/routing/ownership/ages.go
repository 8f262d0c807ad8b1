package ownership

import (
	"context"
	"maps"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/raftfsm"
)

// maxAges limits the number of holders in one call.
const maxAges = wire.MaxWatches

type agesRequest struct {
	Clients []wire.ClientID `cbor:"1,keyasint"`
	Epochs  []wire.Epoch    `cbor:"2,keyasint"`
}

type agesReply struct {
	MS []int64 `cbor:"1,keyasint"` // at least 1; 0: there is no such holder
}

// Ages asks the owners of ids how long they have held them. The age is 0 if no answer came.
func (o *Owner) Ages(ctx context.Context, of []raftfsm.Route) []time.Duration {
	out := make([]time.Duration, len(of))
	byNode := map[wire.NodeID][]int{}
	for i, r := range of {
		byNode[r.Node] = append(byNode[r.Node], i)
	}
	allnodes.Each(slices.Collect(maps.Keys(byNode)), func(_ int, node wire.NodeID) {
		q, at := agesRequest{}, byNode[node]
		for _, i := range at[:min(len(at), maxAges)] {
			q.Clients, q.Epochs = append(q.Clients, of[i].Client), append(q.Epochs, of[i].Epoch)
		}
		var reply agesReply
		if err := o.cfg.Quorum.Ask(ctx, node, wire.CallAges, q, &reply); err != nil {
			return
		}
		for j, v := range reply.MS[:min(len(reply.MS), len(q.Clients))] {
			out[at[j]] = time.Duration(v) * time.Millisecond
		}
	})
	return out
}

// HandleAges answers for the holders on this node.
func (o *Owner) HandleAges(_ context.Context, _ wire.NodeID, q *agesRequest) (*agesReply, error) {
	if len(q.Clients) != len(q.Epochs) || len(q.Clients) > maxAges {
		return nil, wire.Errorf(wire.BadRequest, "%d clients but %d epochs: want as many", len(q.Clients), len(q.Epochs))
	}
	out := &agesReply{}
	for i, c := range q.Clients {
		out.MS = append(out.MS, o.Age(c, q.Epochs[i]).Milliseconds())
	}
	return out, nil
}

// Age returns how long an id has been held under an epoch: at least a millisecond, or 0 if it is
// not held here.
func (o *Owner) Age(client wire.ClientID, epoch wire.Epoch) time.Duration {
	if h := o.find(client, epoch); h != nil {
		return max(h.Age(), time.Millisecond)
	}
	return 0
}

// Describe adds to a reply what is known of the client that holds an id under an epoch. A Go
// program has no address.
func (o *Owner) Describe(client wire.ClientID, epoch wire.Epoch, to *wire.ProbeReply) {
	to.AgeMS = uint64(o.Age(client, epoch).Milliseconds())
	if h := o.find(client, epoch); h != nil {
		h.Describe(to)
	}
}

func (o *Owner) find(client wire.ClientID, epoch wire.Epoch) Holder {
	if l := o.Current(); l != nil {
		return l.Find(client, epoch)
	}
	return nil
}
