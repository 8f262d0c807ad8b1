package persist

import (
	"context"
	"fmt"
	"testing"
	"time"

	"imroute/node/internal/base/mqttmsg"
	"imroute/testdata/kit/tier"
)

func TestTenantWaitsForItsOwnBudget(t *testing.T) {
	inWorld(t, func(w *world) {
		var admitted []func()
		admit := func(tenant string, size int) bool {
			ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
			defer cancel()
			leave := w.nodes[0].Admit(ctx, tenant, size)
			if leave != nil {
				admitted = append(admitted, leave)
			}
			return leave != nil
		}
		w.want("a message beyond all room", admit("a", 1<<30), true)
		w.want("the same tenant", admit("a", 1), false)
		w.want("others", admit("b", admittedPerTenant) && admit("c", admittedPerTenant), true)
		w.want("at a full node", admit("d", 1), false)
		time.AfterFunc(time.Millisecond, admitted[0])
		w.want("after an answer", admit("a", 1), true)
		for _, leave := range admitted[1:] {
			leave()
		}
		w.want("tenants that are remembered", len(w.nodes[0].admission.tenants), 0)
	})
}

func TestCostlySubscriptionsArePaced(t *testing.T) {
	tier.Long(t, "searches half a million rows")
	inWorld(t, func(w *world) {
		const topics = 20_000
		var all []*mqttmsg.Message
		for i := range topics {
			m := text(fmt.Sprint("state/", i), 1, "on")
			m.Retain = true
			all = append(all, m)
		}
		w.publishAll(new(Publisher), all...)
		reconnect := func(id string, times int) time.Duration { // in virtual time
			began := time.Now()
			for range times {
				w.subscriber(id, "state/+/none").Close(false, Never)
			}
			return time.Since(began).Round(time.Second)
		}
		w.want("within the burst", reconnect("greedy", scanBurst/topics+1), time.Duration(0))
		w.want("beyond it", reconnect("greedy", 8), 8*topics*rowTime)
		w.want("another client", reconnect("modest", 1), time.Duration(0))
	})
}
