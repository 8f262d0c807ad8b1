package persist

import (
	"log/slog"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store/mqttstate"
)

// willsAtOnce bounds the wills that are on their way to the nodes.
const willsAtOnce = 1024

// outbox brings wills to the connected subscribers. One that waits for a dead node holds up no other,
// because each one's client waits for it to connect again. One goroutine owns it.
type outbox struct {
	st       *Store
	underWay map[uint64]bool // by At
	ended    chan attempt    // has space for all of these
	senders  sync.WaitGroup
}

// attempt is the outcome of sending a will.
type attempt struct {
	at   uint64
	sent bool
}

// sendWills empties the outbox whenever this node is the writer.
func (st *Store) sendWills() {
	o := &outbox{st: st, underWay: map[uint64]bool{}, ended: make(chan attempt, willsAtOnce)}
	defer o.senders.Wait()
	for st.ctx.Err() == nil {
		if !st.writes() || o.step() != nil {
			clock.Tick(st.ctx, maintenanceTick)
		}
	}
}

// step begins to send the new wills, and waits a while for an outcome or for more wills.
func (o *outbox) step() error {
	st := o.st
	var wills []*mqttstate.Outgoing
	var more <-chan struct{}
	err := st.cfg.Coordinator.ReadMQTTState(st.ctx, false, func(l *mqttstate.State, _ mqttstate.Rows) (err error) {
		wills, more, err = l.Outbox(willsAtOnce)
		return err
	})
	if err != nil {
		return err
	}
	for _, w := range wills {
		if !o.underWay[w.At] && len(o.underWay) < willsAtOnce {
			o.begin(w)
		}
	}
	if len(wills) == willsAtOnce {
		more = nil // they come after these
	}
	select {
	case first := <-o.ended:
		return o.finish(first)
	case <-more:
	case <-st.ctx.Done():
	case <-time.After(newsWait): // the MQTT state may have been replaced
	}
	return nil
}

func (o *outbox) begin(w *mqttstate.Outgoing) {
	o.underWay[w.At] = true
	o.senders.Go(func() {
		err := o.st.sendWill(w)
		if err != nil {
			clock.Sleep(o.st.ctx, maintenanceTick) // before the next attempt
		}
		o.ended <- attempt{at: w.At, sent: err == nil}
	})
}

// finish deletes the wills that are sent from the MQTT state. If that fails, they stay under way, so that
// only the deletion is repeated.
func (o *outbox) finish(first attempt) error {
	attempts := []attempt{first}
	for len(o.ended) > 0 {
		attempts = append(attempts, <-o.ended)
	}
	sweep := &mqttstate.Sweep{}
	for _, a := range attempts {
		if a.sent {
			sweep.Sent = append(sweep.Sent, a.at)
		} else {
			delete(o.underWay, a.at)
		}
	}
	if len(sweep.Sent) == 0 {
		return nil
	}
	_, err := o.st.do(o.st.ctx, wire.ClientID{}, &mqttstate.Command{Sweep: sweep})
	for _, at := range sweep.Sent {
		if err == nil {
			delete(o.underWay, at)
		} else {
			o.ended <- attempt{at: at, sent: true}
		}
	}
	return err
}

// sendWill returns an error if the will must be sent again.
func (st *Store) sendWill(w *mqttstate.Outgoing) error {
	m, err := mqttstate.MessageOf(&mqttstate.Encoded{At: w.At, Message: w.Message}, st.corrections())
	if m != nil {
		err = st.subscribers.PublishWill(st.ctx, w.Tenant, m, w.Served)
	}
	if err == nil || st.ctx.Err() != nil {
		return err
	}
	client := wire.ClientID{Tenant: w.Tenant, ID: w.Client}
	if m == nil {
		st.reportWill(client, "", wire.ErrorOf(err, wire.Internal))
		return nil
	}
	if hasCode(err, wire.Forbidden) || hasCode(err, wire.TooLarge) || hasCode(err, wire.BadRequest) {
		st.reportWill(client, m.Topic, wire.ErrorOf(err, wire.Internal))
		return nil
	}
	st.log.Write(slog.LevelWarn, "will", "a will has not reached all nodes; trying again", "client", client.String(), "err", err)
	return err
}
