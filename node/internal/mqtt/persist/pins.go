package persist

import (
	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/store/mqttstate"
)

// pinsRequest is a call of Pins that has no answer yet.
type pinsRequest struct {
	question mqttstate.PinsQuestion
	done     func([]filter.Pin, *wire.Error)
}

// Pins calls done with the Publication.Pins of the message that has a packet id. It does not block, and
// done must not.
func (s *Session) Pins(packetID uint16, done func([]filter.Pin, *wire.Error)) {
	q := mqttstate.PinsQuestion{Tenant: s.client.Tenant, ID: s.client.ID, PacketID: packetID}
	if s.st.pins.Add(pinsRequest{q, done}) != nil {
		done(nil, errEnding)
	}
}

func (st *Store) askPins(requests []pinsRequest) {
	var q question
	for _, request := range requests {
		q.Pins = append(q.Pins, request.question)
	}
	r, err := st.ask(st.ctx, &q)
	for i, request := range requests {
		if err != nil || i >= len(r.Pins) {
			request.done(nil, wire.Errorf(wire.Unavailable, "the store does not report where a retried message went"))
			continue
		}
		request.done(r.Pins[i], nil)
	}
}
