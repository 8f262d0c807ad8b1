package persist

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/store/mqttstate"
)

// notice keeps the summaries of all nodes valid. It has one of its fields.
type notice struct {
	Keys []filter.Key `cbor:"1,keyasint,omitempty"` // of subscriptions that the store has taken
	// Listener is confirmed by a node that will send it all further notices.
	Listener *mqttstate.Owner `cbor:"2,keyasint,omitempty"`
	Restored bool             `cbor:"3,keyasint,omitempty"`
	// Flush asks for Store.flush instead.
	Flush bool `cbor:"4,keyasint,omitempty"`
}

func (st *Store) takeNotice(n *notice) error {
	switch cluster := st.cfg.Cluster; {
	case n.Listener != nil && !cluster.Alive(*n.Listener):
		return wire.Errorf(wire.Unavailable, "this node's routing table is behind")
	case n.Restored:
		st.summary.drop()
	default:
		st.summary.add(n.Keys)
	}
	return nil
}

// notify reports whether each node has taken a notice or lost its incarnation.
func (st *Store) notify(n *notice) bool {
	ctx, cancel := context.WithTimeout(st.ctx, opTimeout)
	defer cancel()
	return st.cfg.Cluster.Everywhere(ctx, func(ctx context.Context, node wire.NodeID) error {
		if node == st.cfg.Self {
			return st.takeNotice(n)
		}
		return st.cfg.Cluster.Ask(ctx, node, &question{Notice: n}, &reply{})
	})
}

// introduce reports whether all nodes send their notices to this incarnation from now on.
func (st *Store) introduce(incarnation wire.Incarnation) bool {
	self := mqttstate.Owner{Node: st.cfg.Self, Incarnation: incarnation}
	return st.cfg.Cluster.Alive(self) && st.notify(&notice{Listener: &self})
}

// AnnounceRestore makes all nodes forget what they know of the stored subscriptions. A node that cannot be
// reached finds out when it next asks the writer.
func (st *Store) AnnounceRestore() {
	if !st.notify(&notice{Restored: true}) {
		st.cfg.Log.Warn("a node has not confirmed the restore, so restored MQTT sessions may miss its next messages")
	}
}

// announcement is a stored subscription whose answer waits until all nodes know its filter.
type announcement struct {
	tenant, filter string
	answer         mqttstate.Answer
	done           done
}

// announcedAtOnce bounds the subscriptions of a notice.
const announcedAtOnce = 4096

var errUnannounced = wire.Errorf(wire.Timeout, "the subscription is stored, but a node has not confirmed it in time")

// announcing returns the function that must get the writer's answer to a job.
func (st *Store) announcing(j *job) done {
	c := j.command.Subscribe
	if c == nil || !c.Subscription.Queues() {
		return j.done
	}
	return func(a mqttstate.Answer, why *wire.Error) {
		if why != nil {
			j.done(a, why)
		} else if st.announcements.Add(announcement{j.client.Tenant, c.Subscription.Filter, a, j.done}) != nil {
			j.done(mqttstate.Answer{}, errEnding)
		}
	}
}

func (st *Store) announce(all []announcement) {
	n := &notice{}
	for _, one := range all {
		n.Keys = filter.AppendKeys(n.Keys, one.tenant, one.filter)
	}
	confirmed := st.notify(n)
	for _, one := range all {
		if confirmed {
			one.done(one.answer, nil)
		} else {
			one.done(mqttstate.Answer{}, errUnannounced)
		}
	}
}
