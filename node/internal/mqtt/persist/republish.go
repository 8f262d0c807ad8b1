package persist

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// A retained message may be stored and never published live, and its client need not repeat it. So its node
// publishes it again after a failure, and the writer does so for a node that has ended. Nodes drop what they
// have had.

const (
	// republishTick is the least time that a client has to repeat its messages itself, in their order.
	republishTick = time.Second
	// republishBytes bounds the pending republishes of a node.
	republishBytes = 16 << 20
	// republishesAtOnce bounds those of a question.
	republishesAtOnce = 128
)

// republishes has the topics whose subscribers may lack the retained message.
type republishes struct {
	mu    sync.Mutex
	fresh map[mqttstate.Republish]struct{}
	bytes int // also of those that are being settled
}

func republishCost(d mqttstate.Republish) int { return messageCost + len(d.Topic.Name) }

// Republish publishes a topic's retained message to the connected subscribers again, if it still is the one that
// this connection of the client has stored. It does not block.
func (st *Store) Republish(client wire.ClientID, epoch wire.Epoch, topic string) {
	one := mqttstate.Republish{Topic: mqttstate.Topic{Tenant: client.Tenant, Name: topic}, From: client.ID, Epoch: epoch}
	d := &st.republishes
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.fresh[one]; known || d.bytes > republishBytes {
		return
	}
	if d.fresh == nil {
		d.fresh = map[mqttstate.Republish]struct{}{}
	}
	d.fresh[one], d.bytes = struct{}{}, d.bytes+republishCost(one)
}

// swap forgets the republishes that are settled, and returns the fresh ones.
func (d *republishes) swap(settled []mqttstate.Republish) []mqttstate.Republish {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, one := range settled {
		d.bytes -= republishCost(one)
	}
	fresh := slices.Collect(maps.Keys(d.fresh))
	d.fresh = nil
	return fresh
}

// republishAll runs until the node ends.
func (st *Store) republishAll() {
	var due []mqttstate.Republish
	waiting := &corrections{st: st}
	ended := &endedNodes{st: st, waiting: waiting}
	for clock.Sleep(st.ctx, republishTick) { // a clock.Tick could come just before a wait has ended
		n, err := len(due), waiting.add(due, republishTick)
		if err != nil {
			n = 0
		}
		due = slices.Concat(due[n:], st.republishes.swap(due[:n]))
		if st.writes() {
			err = errors.Join(err, ended.settle())
		}
		err = errors.Join(err, waiting.release())
		if err != nil && st.ctx.Err() == nil {
			st.log.Write(slog.LevelDebug, "doubts", "retained messages have not reached all nodes; trying again", "err", err)
		}
	}
}

// publishAgain returns how many of the republishes it has settled.
func (st *Store) publishAgain(all []mqttstate.Republish) (n int, err error) {
	for n < len(all) {
		some := all[n:min(n+republishesAtOnce, len(all))]
		r, err := st.askOnce(st.ctx, &question{ToRepublish: some})
		if err != nil {
			return n, err
		}
		if len(r.ToRepublish) == 0 {
			return n, mqttstate.ErrDamaged
		}
		some = some[:min(len(some), len(r.ToRepublish))]
		if err := st.publishRuns(some, r.ToRepublish); err != nil {
			return n, err
		}
		n += len(some)
	}
	return n, nil
}

// publishRuns publishes the messages of each republish, in the order of the store.
func (st *Store) publishRuns(some []mqttstate.Republish, runs [][]mqttstate.Encoded) error {
	byTenant := map[string][]*mqttmsg.Message{}
	for i, d := range some {
		for _, e := range runs[i] {
			m, err := mqttstate.MessageOf(&e, st.corrections())
			if err != nil {
				return err
			}
			if m != nil {
				byTenant[d.Topic.Tenant] = append(byTenant[d.Topic.Tenant], m)
			}
		}
	}
	if len(byTenant) > 0 { // a connection here may have stored these a moment ago
		if err := st.flush(st.ctx); err != nil {
			return err
		}
	}
	for tenant, all := range byTenant {
		slices.SortFunc(all, func(x, y *mqttmsg.Message) int { return cmp.Compare(x.At, y.At) })
		if err := st.subscribers.Republish(st.ctx, tenant, all); err != nil {
			return err
		}
	}
	return nil
}

// endedNodes republishes the last messages of nodes that have ended. One goroutine owns it.
type endedNodes struct {
	st      *Store
	waiting *corrections
	due     map[mqttstate.Owner]uint64 // as found at the last tick
	settled map[mqttstate.Owner]uint64 // up to this position
}

func (e *endedNodes) settle() error {
	st := e.st
	var last map[mqttstate.Owner]uint64
	err := st.cfg.Coordinator.ReadMQTTState(st.ctx, false, func(l *mqttstate.State, _ mqttstate.Rows) (err error) {
		last, err = l.Retainers(st.now())
		return err
	})
	if err != nil {
		return err
	}
	maps.DeleteFunc(last, func(o mqttstate.Owner, _ uint64) bool { return st.cfg.Cluster.Alive(o) })
	due, settled := e.due, map[mqttstate.Owner]uint64{}
	for o, at := range last {
		if e.settled[o] != at && due[o] == at && err == nil {
			if err = e.settleNode(o); err == nil {
				settled[o] = at
			}
		} else if e.settled[o] == at {
			settled[o] = at
		}
	}
	e.due, e.settled = last, settled
	return err
}

func (e *endedNodes) settleNode(o mqttstate.Owner) error {
	st := e.st
	var some []mqttstate.Republish
	var unknown mqttstate.Stretch
	err := st.cfg.Coordinator.ReadMQTTState(st.ctx, false, func(l *mqttstate.State, _ mqttstate.Rows) (err error) {
		some, unknown, err = l.RepublishesOf(o)
		return err
	})
	if err == nil {
		err = e.waiting.add(some, 0)
	}
	if err == nil && unknown.Upto != 0 { // these values may also be from nodes that are alive
		st.flushEverywhere()
	}
	var after []byte
	for more := unknown.Upto != 0; more && err == nil; more = after != nil {
		err = st.cfg.Coordinator.ReadMQTTState(st.ctx, false, func(_ *mqttstate.State, rows mqttstate.Rows) (err error) {
			some, after, err = mqttstate.RepublishesIn(rows, unknown, after)
			return err
		})
		if err == nil {
			err = e.waiting.add(some, cleanWait)
		}
	}
	return err
}
