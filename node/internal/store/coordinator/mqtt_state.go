package coordinator

import (
	"cmp"
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// This file opens the store to the MQTT state of sessions. Its commands are ops like any other, see Do.

// Stores reports whether the cluster has a store, as far as this node's table knows.
func (k *Coordinator) Stores() bool { return k.driver.Exists() || k.cfg.Table.Settings().Database }

// Writer returns the node to which this one has a connection, or 0.
func (k *Coordinator) Writer() wire.NodeID { return k.writerConn.Writer() }

// ReadMQTTState calls read with the MQTT state, if this node writes. With proven, the MQTT state reflects every
// op that any node answered before the call. read must not keep the rows, or wait for anything else.
func (k *Coordinator) ReadMQTTState(ctx context.Context, proven bool, read func(*mqttstate.State, mqttstate.Rows) error) error {
	var err error = errNoWriter
	k.group.Run(func() {
		var c store.Storage
		if k.cutOff() == nil {
			c, err = k.prover.writing(ctx, proven)
		} else {
			c, err = k.prover.stranded(ctx)
		}
		if err == nil {
			err = c.ReadMQTTState(ctx, read)
		}
	})
	return err
}

// stranded returns the store if this node has lost its database, but is still the last one that wrote to
// it. Only the leader of a later term could have written since, so the MQTT state in memory is current.
func (p *prover) stranded(ctx context.Context) (store.Storage, error) {
	c, term := p.k.elected(), p.k.writer.term.Load()
	if c == nil || c.Fenced() || p.k.driver.Election().Term() != term {
		return nil, cmp.Or[error](p.k.cutOff(), errNoWriter)
	}
	if err := p.confirm.Confirm(ctx, term); err != nil {
		return nil, wire.ErrorOf(err, wire.Unavailable)
	}
	return c, nil
}

// fitting is mqttstate.Fitting for the ops that wait.
func (w *writer) fitting(batch []written) int {
	n, c := len(batch), w.k.driver.Storage()
	if n == 1 || c == nil || !slices.ContainsFunc(batch, func(r written) bool { return mayFanOut(&r.op) }) {
		return n
	}
	// After an error, Append meets it again.
	_ = c.ReadMQTTState(w.k.ctx, func(l *mqttstate.State, _ mqttstate.Rows) error {
		if l.Subscriptions()*n > mqttstate.BatchEntries {
			n = mqttstate.Fitting(n, func(i int) mqttstate.Reach { return reachOf(l, &batch[i].op) })
		}
		return nil
	})
	return n
}

func mayFanOut(op *store.Op) bool {
	return op.Kind == store.Command || op.Parts > 0 || bringsMessage(op) && op.To.Kind == wire.ToGroup
}

func reachOf(l *mqttstate.State, op *store.Op) mqttstate.Reach {
	switch {
	case op.Kind == store.Command:
		return l.Reach(wire.ClientID{Tenant: op.Tenant, ID: op.From}, op.Payload)
	case op.Parts > 0:
		var reach mqttstate.Reach
		for _, part := range store.PartsOf(op) {
			reach.Entries += reachOf(l, &part).Entries
		}
		return reach
	case mayFanOut(op):
		return mqttstate.Reach{Tenant: op.Tenant, Name: op.To.Name, Entries: l.Subscribers(op.Tenant, op.To.Name)}
	}
	return mqttstate.Reach{}
}
