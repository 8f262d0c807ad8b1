package mqtt

import (
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/sys"
)

// A connection makes the node's $SYS topics itself, so they pass neither the router nor the store. Its
// subscriptions to them are ordinary ones, which also get what clients publish there.

// reporter sends the changes of the $SYS topics to a connection that has subscribed to some.
type reporter struct {
	running sync.WaitGroup
	sent    map[string]string // payloads by topic; guarded by conn.mu
}

// reportSys follows a subscription that is in force. With retained, the client gets the present values.
func (c *conn) reportSys(sub *subscription, retained bool) {
	if sub.Share != "" || !strings.HasPrefix(sub.Filter, "$SYS/") {
		return
	}
	values := slices.DeleteFunc(c.meter.Values(), func(v sys.Value) bool { return !filter.Match(sub.Filter, v.Topic) })
	if len(values) == 0 {
		return
	}
	if c.reporter == nil {
		c.reporter = &reporter{sent: map[string]string{}}
		c.reporter.running.Go(c.reportChanges)
	}
	if !retained {
		return
	}
	for _, v := range values {
		if !c.mayReceive(v.Topic) {
			continue
		}
		d := &delivery{c: c, m: sysMessage(v)}
		d.how.Add(&sub.Subscription, d.m, c.host.Client().ID)
		d.how.Retain = true
		c.postSys(d, v)
	}
}

func sysMessage(v sys.Value) *mqttmsg.Message {
	return &mqttmsg.Message{Topic: v.Topic, Payload: []byte(v.Payload), Retain: true}
}

// postSys leaves a value for which the queue has no space to the next update.
func (c *conn) postSys(d *delivery, v sys.Value) {
	if d.post() == wire.None {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.reporter.sent[v.Topic] = v.Payload
	}
}

// reportChanges runs until the session is fenced.
func (c *conn) reportChanges() {
	tick := time.NewTicker(sys.Interval)
	defer tick.Stop()
	for {
		select {
		case <-c.host.Fenced():
			return
		case <-tick.C:
		}
		for _, v := range c.meter.Values() {
			c.mu.Lock()
			known := c.reporter.sent[v.Topic] == v.Payload
			c.mu.Unlock()
			if known {
				continue
			}
			if d, _, _ := c.match(sysMessage(v)); d != nil {
				c.postSys(d, v)
			}
		}
	}
}

// stopCounting takes a session that is fenced out of the numbers, and waits for its reporter.
func (c *conn) stopCounting() {
	if c.reporter != nil {
		c.reporter.running.Wait()
	}
	if c.meter == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.meter.Subscribed(-c.subs.count())
	c.meter.Close(c.out.welcomed)
}

// isBridgeState reports whether a topic is where a Mosquitto's bridge says that it is connected.
func isBridgeState(topic string) bool { return filter.Match(sys.Prefix+"connection/+/state", topic) }
