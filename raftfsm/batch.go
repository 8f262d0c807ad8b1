package raftfsm

import (
	"imroute/mesh/wire"
)

// A node does not propose each login and each change of a membership separately, but collects these ops in batches.
// This file applies one batch to the table. If the node retries a batch because the answer was lost, the table returns
// the same answer again.

func (t *Table) batch(l locks, index uint64, c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	switch {
	case m == nil:
		return r, nil
	case c.Incarnation != m.Incarnation || m.State == Down:
		return refuse(wire.BadIncarnation, "incarnation %d ended or never was: the node's is %d and it is %s", c.Incarnation, m.Incarnation, m.State), nil
	}
	digest := digestOps(c.Ops)
	switch {
	case c.Seq == m.batch.Seq && digest != m.batch.Digest:
		return refuse(wire.Refused, "batch %d was another one", c.Seq), nil
	case c.Seq == m.batch.Seq:
		return m.batch.Result, nil
	case c.Seq != m.batch.Seq+1:
		return refuse(wire.Refused, "batch %d: the last one was %d", c.Seq, m.batch.Seq), nil
	}
	r = Result{Code: wire.OK, Index: index, Ops: make([]OpResult, len(c.Ops))}
	events := make([]Event, 0, len(c.Ops))
	for i := range c.Ops {
		op := &c.Ops[i]
		if op.Kind.ofTopic() {
			r.Ops[i] = t.holdTopic(l, op.Topic, m.owner, op.Kind == Join, t.hasRoomForTopic(op.Topic.Tenant))
			events = append(events, Event{Kind: TopicChanged, Topic: op.Topic})
			continue
		}
		k := makeKey(t.HashKey, op.Client)
		n := stripeOf(k.h)
		l.lock(n)
		cleared, wasCleared := t.clearFenced(&t.stripes[n], k, op)
		res, before := t.op(&t.stripes[n], k, m.owner, op)
		l.unlock(n)
		r.Ops[i] = res
		if wasCleared {
			events = append(events, Event{Kind: RouteGone, Route: cleared})
		}
		if res.Code == OpOK {
			kind, row := RouteGone, before
			if op.Kind == Register {
				kind, row = RouteSet, rowValue{m.owner, op.Session, res.Epoch}
			}
			events = append(events, Event{Kind: kind, Route: t.owners.list[m.owner].route(op.Client, row)})
		}
	}
	m.batch = lastBatch{c.Seq, digest, r}
	return r, events
}

// op executes one op for the node whose live incarnation is ord. It also returns the row as it was
// before.
func (t *Table) op(s *stripe, k key, ord uint32, op *Op) (OpResult, rowValue) {
	pl, found := s.find(k)
	var row rowValue
	if found {
		row = pl.page().value(pl.off)
	}
	live := found && t.owners.list[row.owner].live // from here on, void rows must not matter: other members may have removed them already
	if op.Kind == Unregister {
		if !live {
			return OpResult{Code: OpGone}, row
		}
		if row.epoch != op.Epoch || row.owner != ord {
			return t.blocked(OpGone, row), row
		}
		t.removeRow(s, k, pl)
		return OpResult{Code: OpOK, Epoch: row.epoch}, row
	}
	if _, banned := t.bans.of(k.ClientID); banned {
		return OpResult{Code: OpBanned}, row
	}
	if live {
		same := row.session.Instance == op.Session.Instance
		switch {
		case same && op.Session.Attempt < row.session.Attempt:
			return t.blocked(OpStale, row), row
		case !same && t.Settings.Duplicate == DuplicateReject:
			return t.blocked(OpRejected, row), row
		case row.owner == ord: // the node replaces its own session
		case op.Fenced != 0 && row.epoch == op.Fenced:
		default:
			return t.blocked(OpHeld, row), row
		}
	}
	if res := t.crowded(s, k, live); res.Code != 0 {
		return res, row
	}
	t.Epochs++
	v := rowValue{ord, op.Session, wire.MakeEpoch(t.Generation, t.Epochs)}
	if found {
		pl.own(&t.w).setValue(pl.off, v)
		t.owners.drop(row.owner)
	} else {
		s.insert(&t.w, k, v)
		t.routeIndexes.note(stripeOf(k.h), k.ClientID, true)
		t.rows++
	}
	t.owners.add(ord)
	return OpResult{Code: OpOK, Epoch: v.epoch}, row
}

// removeRow removes the route that s.find has returned.
func (t *Table) removeRow(s *stripe, k key, pl place) {
	t.owners.drop(pl.page().owner(pl.off))
	s.remove(&t.w, k, pl)
	t.routeIndexes.note(stripeOf(k.h), k.ClientID, false)
	t.rows--
}

func (t *Table) blocked(code OpCode, row rowValue) OpResult {
	o := t.owners.list[row.owner]
	return OpResult{Code: code, Epoch: row.epoch, Node: o.node, Incarnation: o.inc, HolderSession: row.session}
}

// digestOps is a hash that tells batches apart. Snapshots contain it, so it must never change.
func digestOps(ops []Op) uint64 {
	d := newDigest()
	for i := range ops {
		op := &ops[i]
		d.number(uint64(op.Kind))
		d.text(op.Client.Tenant)
		d.text(op.Client.ID)
		d.number(op.Session.Instance)
		d.number(op.Session.Attempt)
		d.number(uint64(op.Fenced))
		d.number(uint64(op.Epoch))
		if op.Kind.ofTopic() {
			d.number(uint64(op.Topic.Kind))
			d.text(op.Topic.Tenant)
			d.text(op.Topic.Name)
		}
	}
	return d.sum()
}
