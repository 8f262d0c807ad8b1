package persist

import (
	"cmp"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/telemetry/trace"
)

// follow returns the step of a message from the queue, or nil if it is not traced. The store keeps no id
// of a publish, so its position stands for that.
func (s *Session) follow(m *mqttmsg.Message) *trace.Step {
	if m == nil || !s.st.cfg.Trace.Follows(s.client.Tenant, m.From, s.client.ID, "") {
		return nil
	}
	step := &trace.Step{
		ID:     wire.MessageID{Instance: cmp.Or(m.Sender, m.At), Counter: cmp.Or(m.Counter, 1)},
		Tenant: s.client.Tenant, From: m.From, To: m.Topic, Kind: wire.ToTopic, Size: len(m.Payload),
		Ack: wire.AckClient, Client: s.client.ID, Epoch: s.epoch,
	}
	if to, direct := strings.CutPrefix(m.Topic, mqttmsg.DirectPrefix); direct {
		step.To, step.Kind = to, wire.ToClient
	} else if filter.IsGroup(m.Topic) {
		step.Kind = wire.ToGroup
	}
	return step
}

// traceEvent records what has become of a message, if that is traced.
func (s *Session) traceEvent(f flight, event string) {
	if f.trace != nil {
		step := *f.trace
		step.Event = event
		s.st.cfg.Trace.Add(step)
	}
}
