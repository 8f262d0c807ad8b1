package coordinator

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// withDecisions adds the policy's answers to a batch that concerns the MQTT state. They are its last op.
func (w *writer) withDecisions(c store.Storage, ops []store.Op) ([]store.Op, error) {
	rules, earlier := w.k.rules(), w.wills
	w.wills = nil
	concerns := slices.ContainsFunc(ops, func(op store.Op) bool { return op.Kind == store.Command })
	hides := w.k.cfg.Accounts.Hides()
	restricted := rules.Restricts() || hides != nil
	var speeches, open []mqttstate.Speech // open has the messages to groups that are not for members only
	var judged []store.Op
	if restricted {
		judged = store.WithParts(ops)
	}
	for _, op := range judged {
		speech := mqttstate.Speech{Client: wire.ClientID{Tenant: op.Tenant, ID: op.From}, Topic: op.To.Name}
		switch {
		case !bringsMessage(&op) || op.To.Kind != wire.ToGroup:
		case rules.ForMembersOnly(op.Tenant, op.To.Name):
			speeches = append(speeches, speech)
		case hides != nil, rules.PrivateByDefault():
			open = append(open, speech)
		}
	}
	var hidden []mqttstate.Hidden
	if restricted && (concerns || len(speeches)+len(open) > 0) {
		err := c.ReadMQTTState(w.k.ctx, func(l *mqttstate.State, _ mqttstate.Rows) error {
			commanded, brought, err := l.Speeches(store.Commands(ops))
			speeches, w.wills = slices.Concat(speeches, commanded, earlier), brought
			concerns = concerns || l.Used() // a store without MQTT keeps its format
			if hides != nil {
				hidden = mqttstate.HiddenOf(l, slices.Concat(speeches, open), hides)
			}
			return err
		})
		if err != nil {
			return ops, err
		}
	}
	// Streams have a later format than decisions, so these change none.
	streams := slices.ContainsFunc(ops, func(op store.Op) bool { return op.Streamed || store.Ends(op.Kind) })
	if !concerns && !streams {
		return ops, nil
	}
	decisions := mqttstate.DecisionsOf(rules, speeches)
	// The log also has entries without these, which the copies must apply as their writer did.
	decisions.Indexed, decisions.WholeStreams, decisions.OpensOnce = true, true, true
	decisions.Hidden = hidden
	if rules.PrivateByDefault() {
		decisions.Open = mqttstate.OpenOf(slices.Concat(speeches, open), func(tenant, group string) bool { return !rules.Private(tenant, group) })
	}
	decisions.Corrections = w.k.cfg.Clock.Corrections()
	return append(ops, store.DecisionsOp(decisions)), nil
}
