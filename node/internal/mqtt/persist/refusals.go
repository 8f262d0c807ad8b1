package persist

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/telemetry/refusal"
)

// reportWill tells operators of a will that is dropped.
func (st *Store) reportWill(client wire.ClientID, topic string, why *wire.Error) {
	st.cfg.Refusals.Report(refusal.Event{What: refusal.Will, Client: client, Target: topic, Code: why.Code, Text: why.Text})
}

// electionLag allows for a node that writes a moment before it knows that.
const electionLag = time.Second

// reportWills reports the wills that the MQTT state has dropped, but not those of former writers.
func (c *maintenance) reportWills(wills []mqttstate.RefusedWill) {
	for _, w := range wills {
		switch {
		case w.Time.Before(c.followed.Add(-electionLag)):
		case w.Limit == 0:
			c.st.reportWill(w.Client, w.Topic, errWillBarred)
		default:
			c.st.reportWill(w.Client, w.Topic, wire.Errorf(wire.Full, "it is due and has %d bytes, but %v", w.Bytes, w.Limit))
		}
	}
}

var errWillBarred = wire.Errorf(wire.Forbidden, "it is due, but a ban, a mute or the rules of the group forbid it now")
