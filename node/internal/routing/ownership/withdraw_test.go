package ownership

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
)

// busyNode refuses its first calls, as a node does that serves as many as it may.
type busyNode struct{ refusals, served int }

func (n *busyNode) Call(context.Context, wire.NodeID, wire.CallKind, []byte) ([]byte, error) {
	if n.refusals > 0 {
		n.refusals--
		return nil, wire.Errorf(wire.Overloaded, "too many calls are in progress")
	}
	n.served++
	return wire.Marshal(wire.RevokeReply{Code: wire.NotReady})
}

// A holder that does not learn that its taker has given up loses its id to nobody.
func TestWithdrawalIsRepeatedAtABusyNode(t *testing.T) {
	for refusals, want := range map[int]int{0: 1, 3: 1, math.MaxInt: 0} {
		synctest.Test(t, func(t *testing.T) {
			node := &busyNode{refusals: refusals}
			o := &Owner{cfg: Config{Quorum: quorum.New(t.Context(), quorum.Config{Self: 1, Mesh: node})}}
			began := time.Now()
			o.withdraw(t.Context(), wire.RevokeRequest{}, 2)
			if took := time.Since(began); node.served != want || took > handOverStep {
				t.Errorf("after %d refusals: served %d times within %v, want %d", refusals, node.served, took, want)
			}
		})
	}
}
