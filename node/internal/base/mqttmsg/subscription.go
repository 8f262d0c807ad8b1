package mqttmsg

// Subscription is one filter of a session, with its options. Share and Filter together name it.
type Subscription struct {
	Filter string // without the prefix of a shared subscription
	Share  string // G of $share/G/F; empty: not shared

	QoS               uint8 // granted
	NoLocal           bool
	RetainAsPublished bool
	ID                uint32 // subscription identifier; 0: none
}

// Text returns the subscription as a client writes it.
func (s *Subscription) Text() string {
	if s.Share == "" {
		return s.Filter
	}
	return "$share/" + s.Share + "/" + s.Filter
}

// Match says how one client gets a message. The zero value has no subscription.
type Match struct {
	QoS    uint8    // the lower of the message's and that of the best subscription
	Retain bool     // the flag in the packet
	IDs    []uint32 // identifiers of the subscriptions that match
}

// Add includes a subscription whose filter matches m. It reports false, and changes nothing, if the
// subscription leaves out the client's own messages and m is one.
func (to *Match) Add(s *Subscription, m *Message, client string) bool {
	if s.NoLocal && m.From == client {
		return false
	}
	to.QoS = max(to.QoS, min(s.QoS, m.QoS))
	to.Retain = to.Retain || s.RetainAsPublished && m.Retain
	if s.ID != 0 {
		to.IDs = append(to.IDs, s.ID)
	}
	return true
}
