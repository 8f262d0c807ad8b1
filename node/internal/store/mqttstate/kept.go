package mqttstate

import (
	"slices"

	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// message returns k without its payload. Only a message to one device of a user has a topic: the id
// of that device.
func (k *Kept) message() *mqttmsg.Message {
	m, err := mqttmsg.Decode(k.Props)
	if err != nil { // its sender does not speak MQTT
		m = &mqttmsg.Message{QoS: 1}
	}
	m.From = k.From
	return m
}

// entry returns what all entries of k have. m is its message.
func (k *Kept) entry(m *mqttmsg.Message) entry {
	return entry{At: k.At, Kept: true, Size: len(k.Props) + len(k.Payload), Expires: m.Expires}
}

// isAddressedBy reports whether a direct message to the user of s is for this device.
func (s *session) isAddressedBy(m *mqttmsg.Message) bool { return m.Topic == "" || m.Topic == s.ID }

// queues reports whether k is the change with which its message enters the queues.
func (b *batch) queues(k *Kept) bool {
	if b.revised() && b.decisions.wholeStreams {
		return !k.Open
	}
	return !k.End
}

// queueKept queues a message of a conversation. The entries only name it, so that a recall or a
// deletion reaches them too.
func (b *batch) queueKept(k *Kept) {
	x := b.tenants[k.Tenant]
	if x == nil || !b.queues(k) {
		return
	}
	m := k.message()
	e := k.entry(m)
	if k.ToGroup && filter.IsGroup(k.To) {
		m.Topic, m.Restricted = k.To, true
		b.giveAll(b.recipients(k.Tenant, m, e.Size, &Publish{}), e)
	}
	inbox, found := x.filters.Get(inboxPrefix + k.To)
	if k.ToGroup || !found {
		return
	}
	for _, s := range inbox.match(nil, m) {
		if s.match.QoS > 0 && s.isAddressedBy(m) {
			slices.Sort(s.match.IDs)
			e.Topic = s.inboxTopic()
			b.give(recipient{session: s, how: s.match}, e)
			b.set(givenKey(k.Tenant, k.To), k.At)
		}
		s.match, s.matched = mqttmsg.Match{}, false
	}
}

// inboxTopic returns the topic under which a session gets the direct messages to its user.
func (s *session) inboxTopic() string {
	if own := inboxPrefix + s.ID; s.subscriptions[own] != nil {
		return own
	}
	return inboxPrefix + s.client().User()
}
