package api

import (
	"slices"
	"testing"
	"time"

	"imroute/node/internal/api/assign"
	"imroute/raftfsm"
)

func loaded(clients ...int) (nodes []assign.Node) {
	for _, count := range clients {
		nodes = append(nodes, assign.Node{Clients: count})
	}
	return nodes
}

func TestBalancerIgnoresSmallDifferences(t *testing.T) {
	for _, c := range []struct {
		clients []int
		rate    uint32
	}{
		{nil, 0},
		{[]int{3, 0, 0}, 0},
		{[]int{110, 100, 90}, 0},
		{[]int{115, 110, 75}, minBalanceRate},
		{[]int{10_000, 10_000, 0}, 100},
	} {
		if got := new(balancer).rate(0, loaded(c.clients...)); got != c.rate {
			t.Errorf("%v: rate %d, want %d", c.clients, got, c.rate)
		}
	}
}

// Clients that cannot move keep the nodes out of balance.
func TestBalancerComesToRest(t *testing.T) {
	var b balancer
	var began []time.Duration
	members := []raftfsm.Node{{ID: 1}}
	for now := time.Duration(0); now < 10*time.Minute; now += balanceTick {
		if now == 10*time.Second {
			members = []raftfsm.Node{{ID: 1}, {ID: 2}}
		}
		if b.observe(now, members); b.rate(now, loaded(100, 0)) > 0 {
			b.began(now)
			began = append(began, now/time.Second)
		}
	}
	if want := []time.Duration{30, 90, 210, 450}; !slices.Equal(began, want) {
		t.Errorf("rebalances began in the seconds %d, want %d", began, want)
	}
}
