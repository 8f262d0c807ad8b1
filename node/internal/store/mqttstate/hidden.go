package mqttstate

import (
	"slices"

	"imroute/mesh/wire"
)

// Hidden names the sessions whose own subscriptions queue nothing of a topic. It lists those that are passed
// over, and not the readers, because a session may subscribe after the writer has made the list.
type Hidden struct {
	Topic    []byte   `cbor:"1,keyasint"` // its digest
	Sessions []uint64 `cbor:"2,keyasint"` // their numbers, sorted
}

func (t Topic) digest() []byte { return digest(t.Tenant + "\x00" + t.Name) }

// HiddenOf asks hides about the subscribers of each speech's topic. It names at most BatchEntries sessions.
// Further ones queue the message, and their nodes drop it at delivery.
func HiddenOf(l *State, speeches []Speech, hides func(client wire.ClientID, topic string) bool) (all []Hidden) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	asked, capacity := map[Topic]bool{}, BatchEntries
	for _, speech := range speeches {
		topic := Topic{speech.Client.Tenant, speech.Topic}
		if asked[topic] {
			continue
		}
		asked[topic] = true
		var sessions []uint64
		for _, a := range l.audiences(topic.Tenant, topic.Name) {
			for _, sub := range a.plain {
				if sub.QoS > 0 && len(sessions) < capacity && hides(sub.session.client(), topic.Name) {
					sessions = append(sessions, sub.session.number)
				}
			}
		}
		if len(sessions) > 0 {
			slices.Sort(sessions)
			all = append(all, Hidden{topic.digest(), sessions})
			capacity -= len(sessions)
		}
	}
	return all
}

// readersOf returns the sessions from which the decisions do not hide a topic.
func (b *batch) readersOf(topic Topic) eligible {
	if !b.revised() || len(b.decisions.hidden) == 0 {
		return nil
	}
	hidden := b.decisions.hidden[string(topic.digest())]
	return func(s *session) bool {
		_, listed := slices.BinarySearch(hidden, s.number)
		return !listed
	}
}
