package coordinator

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/raftfsm"
)

// Only the node of a session knows that its device is in the background, because that changes each
// time a user switches tabs. The writer asks when it has to decide on an event.

// backgroundRequest names sessions of one node.
type backgroundRequest struct {
	Sessions []sessionName `cbor:"1,keyasint"`
}

type sessionName struct {
	Client wire.ClientID `cbor:"1,keyasint"`
	Epoch  wire.Epoch    `cbor:"2,keyasint"`
}

// backgroundReply has those sessions that are in the background.
type backgroundReply struct {
	Epochs []wire.Epoch `cbor:"1,keyasint,omitempty"`
}

const (
	backgroundsAtOnce = 1000 // sessions in one call
	backgroundWait    = 500 * time.Millisecond
)

func (k *Coordinator) handleBackground(_ context.Context, _ wire.NodeID, q *backgroundRequest) (*backgroundReply, error) {
	r := &backgroundReply{}
	l := k.cfg.Router.Incarnation()
	if l == nil {
		return r, nil
	}
	for _, name := range q.Sessions {
		if h := l.Find(name.Client, name.Epoch); h != nil && h.InBackground() {
			r.Epochs = append(r.Epochs, name.Epoch)
		}
	}
	return r, nil
}

// inBackground returns those users who are connected, but only with devices in the background. A
// device whose node does not answer counts as in the foreground. Its messages are then unconfirmed, so
// the pusher asks again.
func (k *Coordinator) inBackground(ctx context.Context, users []wire.ClientID) map[wire.ClientID]bool {
	devices := map[wire.ClientID]int{}
	byNode := map[wire.NodeID][]sessionName{}
	var buf []raftfsm.Device
	for _, user := range users {
		buf = k.cfg.Table.Devices(user, buf[:0])
		for _, d := range buf {
			devices[user]++
			byNode[d.Node] = append(byNode[d.Node], sessionName{d.Client, d.Epoch})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, backgroundWait)
	defer cancel()
	hidden := map[wire.ClientID]bool{}
	var mu sync.Mutex
	allnodes.Each(slices.Collect(maps.Keys(byNode)), func(_ int, node wire.NodeID) {
		sessions := byNode[node]
		found := k.askBackground(ctx, node, sessions)
		mu.Lock()
		defer mu.Unlock()
		for _, s := range sessions {
			if user := (wire.ClientID{Tenant: s.Client.Tenant, ID: s.Client.User()}); found[s.Epoch] {
				devices[user]--
				hidden[user] = devices[user] == 0
			}
		}
	})
	return hidden
}

// askBackground returns the epochs of those sessions that a node reports in time.
func (k *Coordinator) askBackground(ctx context.Context, node wire.NodeID, sessions []sessionName) map[wire.Epoch]bool {
	found := map[wire.Epoch]bool{}
	for some := range slices.Chunk(sessions, backgroundsAtOnce) {
		var r backgroundReply
		if k.cfg.Quorum.Ask(ctx, node, wire.CallBackground, &backgroundRequest{some}, &r) != nil {
			break
		}
		for _, epoch := range r.Epochs {
			found[epoch] = true
		}
	}
	return found
}
