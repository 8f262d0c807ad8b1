package faults

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"imroute/node/internal/mqtt/packet"
)

// hoarded is how many shapes of filters the hoarder asks for: more than a tenant's limit.
const hoarded = 300

// shapeNumber returns a filter that matches no message, and whose shape no other number has.
func shapeNumber(i int) string {
	return "hoard/" + strings.NewReplacer("0", "a/", "1", "+/").Replace(fmt.Sprintf("%09b#", i))
}

// hoard now and then takes all shapes of filters that one client can get. Meanwhile another client needs
// a new shape, and the workload's own clients come and go. Each of them uses any node.
func (m *things) hoard(random *rand.Rand) {
	var all []string
	for i := range hoarded {
		all = append(all, shapeNumber(i))
	}
	clean := func(id string) *thing {
		return &thing{hello: packet.Connect{Version: packet.V5, ClientID: id, KeepAlive: 3, CleanStart: true}}
	}
	for m.w.ctx.Err() == nil && !m.hushed.Load() {
		hoarder, modest := clean("hoarder"), clean("modest")
		if m.login(hoarder, random) && hoarder.ask(all...) != nil && m.login(modest, random) {
			if slices.Contains(modest.ask(shapeNumber(hoarded)), packet.QuotaExceeded) {
				m.note(func(e *mqttEvidence, now time.Duration) { e.Starved = append(e.Starved, now) })
			}
			hoarder.serve(time.Second)
		}
		hoarder.drop()
		modest.drop()
		for range 20 {
			if !m.hushed.Load() {
				m.w.rest(random, 500*time.Millisecond)
			}
		}
	}
}

// ask subscribes to filters that match no message. It returns nil if no answer comes.
func (t *thing) ask(filters ...string) []packet.Reason {
	p := &packet.Subscribe{PacketID: t.newID()}
	for _, f := range filters {
		p.Subscriptions = append(p.Subscriptions, packet.Subscription{Filter: f})
	}
	t.send(p)
	answer, _ := t.read()
	if ack, ok := answer.(*packet.Suback); ok {
		return ack.Reasons
	}
	return nil
}
