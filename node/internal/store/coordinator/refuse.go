package coordinator

import (
	"math"

	"imroute/mesh/wire"
	"imroute/node/internal/routing"
	"imroute/node/internal/store"
)

// noMessage names a message that no store has.
var noMessage = []wire.Ref{{Kind: wire.ToGroup, To: "-", Seq: math.MaxInt64}}

// Refuse tells end that a message must not be stored. If the message repeats one that is stored, end
// learns that instead, because a refusal means "not stored". m is valid during the call only.
//
// The store looks for a repeat first, and refuses a new message that forwards a missing one. So this
// op stores nothing, and finds an earlier attempt also if that is still on its way to the writer.
func (k *Coordinator) Refuse(end routing.Sender, m *wire.Forward, id store.SendID, why *wire.Error) {
	counter := m.Counter
	op := k.sendOf(m, id)
	op.Refs = noMessage
	k.Do(op, defaultTimeout, func(a store.Answer, failed *wire.Error) {
		switch {
		case failed != nil && failed.Code != wire.BadRequest && failed.Code != wire.Refused:
			failed = wire.Errorf(wire.Timeout, "this attempt was refused (%.300s), and the store has not reported whether an earlier one was stored", why.Text)
		case failed == nil && a.Code != wire.Stored && a.Code != wire.Unknown:
			failed = why
		}
		end.Ended(counter, outcome(a, failed))
	})
}
