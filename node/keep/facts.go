package keep

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/ledger"
	"imroute/raftfsm"
)

// withFacts adds the policy's answers to a batch that concerns the ledger. They are its last op.
func (w *writer) withFacts(c history.Storage, ops []history.Op) ([]history.Op, error) {
	rules, earlier := w.k.rules(), w.wills
	w.wills = nil
	if w.k.cfg.Table.FeatureLevel() < raftfsm.SizeFeatureLevel {
		return ops, nil
	}
	concerns := slices.ContainsFunc(ops, func(op history.Op) bool { return op.Kind == history.Command })
	var speeches []ledger.Speech
	if rules.Restricts() {
		for i := range ops {
			if op := &ops[i]; bringsMessage(op) && op.To.Kind == wire.ToGroup && rules.Private(op.Tenant, op.To.Name) {
				speeches = append(speeches, ledger.Speech{Client: wire.ClientID{Tenant: op.Tenant, ID: op.From}, Topic: op.To.Name})
			}
		}
	}
	if rules.Restricts() && (concerns || len(speeches) > 0) {
		err := c.ReadLedger(w.k.ctx, func(l *ledger.Ledger, _ ledger.Rows) error {
			commanded, brought, err := l.Speeches(history.Commands(ops))
			speeches, w.wills = slices.Concat(speeches, commanded, earlier), brought
			concerns = concerns || l.Used() // a store without MQTT keeps its format
			return err
		})
		if err != nil {
			return ops, err
		}
	}
	// Streams have a later format than facts, so these change none.
	streams := slices.ContainsFunc(ops, func(op history.Op) bool { return op.Streamed || history.Ends(op.Kind) })
	whole := w.k.wholeStreams()
	if !concerns && !(streams && whole) {
		return ops, nil
	}
	facts := ledger.FactsOf(rules, speeches)
	facts.Indexed = w.k.cfg.Table.FeatureLevel() >= raftfsm.ChatFeatureLevel
	facts.WholeStreams = whole
	return append(ops, history.FactsOp(facts)), nil
}
