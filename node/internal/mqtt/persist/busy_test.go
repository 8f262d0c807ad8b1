package persist

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// The front ends the connection for wire.Busy, whereas it would refuse the filter for wire.Overloaded.
func TestBusyStoreRefusesNoSubscription(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.subscriber("device", "a")
		subscribe := func(busyFor int) error {
			w.change(func() {
				w.fate = func(c *mqttstate.Command) fate {
					if c.Subscribe == nil || busyFor == 0 {
						return arrives
					}
					busyFor--
					return crowdedOut
				}
			})
			_, err := s.Subscribe(w.t.Context(), mqttmsg.Subscription{Filter: "b", QoS: 1}, true)
			return err
		}
		w.want("granted after a while", subscribe(20) == nil, true)
		w.want("busy without end", hasCode(subscribe(1<<30), wire.Busy), true)
	})
}
