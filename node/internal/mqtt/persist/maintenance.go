package persist

import (
	"cmp"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store/mqttstate"
)

// maintenance looks after the MQTT state while this node is the writer. All its commands may be repeated, and the
// MQTT state decides whether they are due. So a deposed writer does no harm, and the next one needs nothing
// from it. One goroutine owns it.
type maintenance struct {
	st *Store

	sendsWills bool
	losses     losses
	followed   time.Time     // when this node last was not the writer
	nextLimits time.Duration // see recordLimits
	nextScan   time.Duration // for expired retained messages
	scanned    []byte        // where that scan continues
}

const (
	maintenanceTick = 250 * time.Millisecond
	scanEvery       = time.Minute
)

func (st *Store) writes() bool {
	return st.cfg.Coordinator.Writer() == st.cfg.Self
}

func (c *maintenance) run() {
	st := c.st
	c.followed = time.Now()
	for busy := false; st.ctx.Err() == nil && (busy || c.pause()); {
		busy = false
		if !st.writes() {
			c.losses, c.followed = losses{}, time.Now()
			st.hint.Store(nil)
			st.nearLimits.Store(nil)
			continue
		}
		ops, err := c.due()
		if err == nil {
			err = st.sendAll(ops)
		}
		if err != nil {
			st.cfg.Log.Debug("the maintenance of MQTT sessions failed; trying again", "err", err)
		}
		busy = err == nil && len(ops) > 0
	}
}

// pause waits for the next tick, or much less while the writer changes: the clients of a former writer cannot
// log in before the next one sends their wills. It returns false if the node ends.
func (c *maintenance) pause() bool {
	const least = maintenanceTick / 10
	coordinator := c.st.cfg.Coordinator
	ctx, cancel := coordinator.WhileWriter(c.st.ctx, coordinator.Writer())
	defer cancel()
	return clock.Tick(ctx, maintenanceTick) || clock.Sleep(c.st.ctx, least)
}

// due returns some of the ops that the MQTT state needs.
func (c *maintenance) due() (ops []mqttstate.Op, err error) {
	st := c.st
	var list mqttstate.Maintenance
	var refused []mqttstate.RefusedWill
	err = st.cfg.Coordinator.ReadMQTTState(st.ctx, false, func(l *mqttstate.State, rows mqttstate.Rows) (err error) {
		c.recordLimits(l)
		refused = append(refused, l.TakeRefusedWills()...)
		list, err = mqttstate.MaintenanceOf(l, st.now(), st.corrections())
		if err == nil && list.Expiring {
			err = c.scanRetained(rows, &list)
		}
		return err
	})
	c.reportWills(refused)
	if err != nil || !list.Used {
		return nil, err
	}
	c.sendsWills = c.sendsWills || st.group.Go(st.sendWills)
	c.recordLosses(&list)
	for _, b := range list.Backlogs {
		ops = append(ops, opOf(b.Client, mqttstate.Command{HandOver: &b.HandOver}))
	}
	for _, client := range list.Due {
		ops = append(ops, opOf(client, mqttstate.Command{Expire: &mqttstate.Expire{}}))
	}
	if list.Sweep != nil {
		ops = append(ops, opOf(wire.ClientID{}, mqttstate.Command{Sweep: list.Sweep}))
	}
	orphans, err := c.orphans(list.Owners)
	return append(ops, orphans...), err
}

func opOf(client wire.ClientID, c mqttstate.Command) mqttstate.Op {
	return mqttstate.Op{Client: client, Command: c.Encode()}
}

// scanRetained adds a page of expired retained messages to the maintenance, if it is time for that.
func (c *maintenance) scanRetained(rows mqttstate.Rows, list *mqttstate.Maintenance) error {
	if clock.Now() < c.nextScan {
		return nil
	}
	keys, next, err := mqttstate.ExpiredRetained(rows, c.scanned, c.st.now(), c.st.corrections())
	if err != nil {
		return err
	}
	c.scanned = next
	if next == nil {
		c.nextScan = clock.Now() + scanEvery
	}
	if len(keys) > 0 {
		list.Sweep = cmp.Or(list.Sweep, &mqttstate.Sweep{})
		list.Sweep.Retained = keys
	}
	return nil
}

// orphans returns a Close for some connections whose incarnation has ended.
func (c *maintenance) orphans(owners []mqttstate.Owner) (ops []mqttstate.Op, err error) {
	st := c.st
	owners = slices.DeleteFunc(owners, st.cfg.Cluster.Alive)
	if len(owners) == 0 {
		return nil, nil
	}
	// The table here may not have heard yet of an incarnation that has just begun.
	if err := st.cfg.Cluster.Refresh(st.ctx); err != nil {
		return nil, err
	}
	owners = slices.DeleteFunc(owners, st.cfg.Cluster.Alive)
	if len(owners) == 0 {
		return nil, nil
	}
	err = st.cfg.Coordinator.ReadMQTTState(st.ctx, false, func(l *mqttstate.State, _ mqttstate.Rows) error {
		epochs, err := l.Connections(owners[0])
		for client, epoch := range epochs {
			ops = append(ops, opOf(client, mqttstate.Command{Epoch: epoch, Close: &mqttstate.Close{Unseen: true}}))
		}
		return err
	})
	return ops, err
}

// sendAll returns when all ops have their answers. A refusal is no failure: somebody else was faster.
func (st *Store) sendAll(ops []mqttstate.Op) (err error) {
	failures := make(chan *wire.Error, len(ops))
	for _, op := range ops {
		st.send(op, func(a mqttstate.Answer, why *wire.Error) {
			if a.Code != wire.None {
				why = nil
			}
			failures <- why
		})
	}
	for range ops {
		if why := <-failures; why != nil {
			err = why
		}
	}
	return err
}
