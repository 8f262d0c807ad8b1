package mqtt

import (
	"encoding/json"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// state is the payload of a message on a presence topic.
type state struct {
	Client string `json:"client"`
	Online bool   `json:"online"`
	Node   string `json:"node,omitempty"`
	Since  uint64 `json:"since,omitempty"` // milliseconds since 1970
}

// watch makes the node report the presence of an id: its state now, and then each change.
func (c *conn) watch(id string, answered func(*wire.Error)) {
	f := &wire.Frame{Type: wire.TypeWatch, ID: c.nextID(), IDs: []string{id}}
	c.expectResult(f.ID, func(o wire.Outcome) {
		if o.Code != wire.OK {
			answered(&wire.Error{Code: o.Code, Text: o.Text})
			return
		}
		answered(nil)
	})
	c.host.Watch(f)
}

// unwatch waits for its result. Only a few requests may wait at once, and the node would refuse the next watch.
func (c *conn) unwatch(id string) {
	f := &wire.Frame{Type: wire.TypeUnwatch, ID: c.nextID(), IDs: []string{id}}
	done := make(chan struct{})
	c.expectResult(f.ID, func(wire.Outcome) { close(done) })
	c.host.Watch(f)
	select {
	case <-done:
	case <-c.host.Fenced():
	}
}

// onPresence sends a state with QoS 0. It returns false if there is no space, and the node then tells
// the latest state later.
func (c *conn) onPresence(f *wire.Frame) bool {
	payload, _ := json.Marshal(state{Client: f.Client, Online: f.Online != 0, Node: f.Node, Since: f.Since}) // cannot fail
	m := &mqttmsg.Message{Topic: presencePrefix + f.Client, From: f.Client, Payload: payload}
	c.mu.Lock()
	topic, how := c.subs.firstMatch([]string{m.Topic}, m)
	c.mu.Unlock()
	if topic == "" {
		return true
	}
	d := &delivery{c: c, m: m, how: how}
	return d.post() == wire.None
}
