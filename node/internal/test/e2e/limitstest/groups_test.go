package limitstest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// joinAtOnce lets devices of one user at both nodes race for the user's persistent groups.
func (p *pair) joinAtOnce(t *testing.T) {
	const devices, each = 4, wire.MaxGroups * 3 / 10
	var all [devices]*client.Client
	var joined atomic.Int32
	var member atomic.Pointer[string]
	var joins sync.WaitGroup
	for d := range all {
		all[d] = (&rig{Node: p.nodes[d%2]}).connect(t, fmt.Sprint("ida/", d))
		for i := range each {
			joins.Go(func() {
				group := name(d*each + i)
				err := all[d].JoinForGood(t.Context(), group)
				if err == nil {
					joined.Add(1)
					member.Store(&group)
				} else if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.Refused || !strings.Contains(e.Text, "1000") {
					t.Errorf("joining %s: %v", group, err)
				}
			})
		}
		if d < devices-2 { // the last two race
			joins.Wait()
		}
	}
	joins.Wait()
	if joined.Load() != wire.MaxGroups {
		t.Fatalf("the user has %d groups", joined.Load())
	}
	must(t, all[0].JoinForGood(t.Context(), *member.Load())) // a repeat needs no room
	must(t, all[0].LeaveForGood(t.Context(), *member.Load()))
	must(t, all[0].JoinForGood(t.Context(), "another"))
}
