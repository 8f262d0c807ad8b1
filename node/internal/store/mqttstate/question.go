package mqttstate

import (
	"maps"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
)

// replyBytes bounds the content of a reply between nodes. Its last item may exceed that.
const replyBytes = 2 << 20

// read calls f while no batch is applied.
func (l *State) read(f func() error) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.broken {
		return ErrBroken
	}
	return f()
}

// Stats counts what the MQTT state has.
type Stats struct {
	Sessions  int   `cbor:"1,keyasint,omitempty"` // also those that have only a will
	Connected int   `cbor:"2,keyasint,omitempty"`
	Messages  int64 `cbor:"3,keyasint,omitempty"` // that are queued or retained
	Retained  int64 `cbor:"4,keyasint,omitempty"`
	Dropped   int64 `cbor:"5,keyasint,omitempty"` // ever, by full queues
	Losing    int   `cbor:"6,keyasint,omitempty"` // sessions whose queues are full
}

// Stats returns the present counts.
func (l *State) Stats() (st Stats, err error) {
	err = l.read(func() error {
		st = l.stats()
		return nil
	})
	return st, err
}

func (l *State) stats() Stats {
	st := Stats{Sessions: len(l.sessions), Messages: l.Messages, Retained: l.Retained, Dropped: l.Dropped, Losing: len(l.losing)}
	for _, o := range l.owners {
		st.Connected += len(o.all)
	}
	return st
}

// HeadQuestion asks about the session of a client.
type HeadQuestion struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	ID     string `cbor:"2,keyasint"`
	// Subscriptions asks for a page of them, too. It leaves out the first Skip.
	Subscriptions bool `cbor:"3,keyasint,omitempty"`
	Skip          int  `cbor:"4,keyasint,omitempty"`
}

// Head answers a HeadQuestion.
type Head struct {
	Number     uint64     `cbor:"1,keyasint,omitempty"` // 0: there is no session
	Epoch      wire.Epoch `cbor:"2,keyasint,omitempty"`
	Owner      Owner      `cbor:"3,keyasint,omitzero"`
	Persistent bool       `cbor:"4,keyasint,omitempty"`
	Mark       uint64     `cbor:"5,keyasint,omitempty"`
	Tail       uint64     `cbor:"6,keyasint,omitempty"`
	Sent       uint64     `cbor:"7,keyasint,omitempty"` // an earlier connection may have got the places up to here
	Bytes      int64      `cbor:"8,keyasint,omitempty"` // of the queue
	Dropped    int64      `cbor:"9,keyasint,omitempty"`
	// Sending says that the outbox has a will of the client.
	Sending bool `cbor:"10,keyasint,omitempty"`

	Subscribed    int            `cbor:"11,keyasint,omitempty"`
	Subscriptions []Subscription `cbor:"12,keyasint,omitempty"`
}

// Head answers a question.
func (l *State) Head(q *HeadQuestion) (h Head, err error) {
	client := wire.ClientID{Tenant: q.Tenant, ID: q.ID}
	if l.unknownMeanwhile(client) {
		return Head{}, nil
	}
	err = l.read(func() error {
		if s := l.sessions[client]; s != nil {
			h = Head{
				Number: s.number, Epoch: s.Epoch, Owner: s.Owner, Persistent: s.Persistent, Subscribed: len(s.subscriptions),
				Mark: s.Mark, Tail: s.Tail, Sent: s.Sent, Bytes: s.Bytes, Dropped: s.Dropped,
			}
			if q.Subscriptions {
				h.Subscriptions = s.subscriptionsAfter(q.Skip)
			}
		}
		h.Sending = l.sending[client] > 0
		return nil
	})
	return h, err
}

// Unreleased returns the packet ids of a client's QoS 2 messages before a position that await their PUBREL.
func (l *State) Unreleased(q *HeadQuestion, before uint64) (packetIDs []uint16) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if s := l.sessions[wire.ClientID{Tenant: q.Tenant, ID: q.ID}]; s != nil {
		for id, at := range s.inbound {
			if at < before {
				packetIDs = append(packetIDs, id)
			}
		}
	}
	return packetIDs
}

func (s *session) subscriptionsAfter(skip int) (page []Subscription) {
	names, size := slices.Sorted(maps.Keys(s.subscriptions)), 0
	for i := max(skip, 0); i < len(names) && size < replyBytes; i++ {
		sub := s.subscriptions[names[i]]
		page, size = append(page, sub.Subscription), size+sub.size()
	}
	return page
}

// Topic is a topic of a tenant.
type Topic struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	Name   string `cbor:"2,keyasint"`
}

// Wanted reports for each topic whether a Publish might queue anything.
func (l *State) Wanted(topics []Topic) (wanted []bool, err error) {
	if l.meanwhile.read(roster, func(*totals) { wanted = l.wanted(topics) }) {
		return wanted, nil
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.broken && l.shrunk { // a batch that has only added subscriptions can make no answer a wrong "no"
		return nil, ErrBroken
	}
	return l.wanted(topics), nil
}

func (l *State) wanted(topics []Topic) []bool {
	wanted := make([]bool, len(topics))
	for i, t := range topics {
		for _, a := range l.audiences(t.Tenant, t.Name) {
			wanted[i] = wanted[i] || a.queued > 0
		}
	}
	return wanted
}

// ShareQuestion asks whether the store serves a share, given by its row.
type ShareQuestion struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	Row    string `cbor:"2,keyasint"`
	Group  string `cbor:"3,keyasint,omitempty"` // a private group: only its members count
}

// HasMembers answers questions.
func (l *State) HasMembers(rows Rows, shares []ShareQuestion) ([]bool, error) {
	found := make([]bool, len(shares))
	var memberships []Membership
	var askedBy []int // for each membership
	err := l.read(func() error {
		for i, q := range shares {
			x := l.tenants[q.Tenant]
			switch {
			case x == nil || x.shares[q.Row] == nil:
			case q.Group == "":
				found[i] = true
			default:
				memberships = x.shares[q.Row].appendMemberships(memberships, q.Group)
				askedBy = append(askedBy, slices.Repeat([]int{i}, len(memberships)-len(askedBy))...)
			}
		}
		return nil
	})
	if err != nil || len(memberships) == 0 {
		return found, err
	}
	taken, err := rows.Members(memberships)
	for n, member := range taken {
		found[askedBy[n]] = found[askedBy[n]] || member
	}
	return found, err
}

// PinsQuestion names a QoS 2 message that its publisher has not released.
type PinsQuestion struct {
	Tenant   string `cbor:"1,keyasint,omitempty"`
	ID       string `cbor:"2,keyasint"`
	PacketID uint16 `cbor:"3,keyasint"`
}

// Pins returns the Publish.Pins of each message.
func (l *State) Pins(messages []PinsQuestion) ([][]filter.Pin, error) {
	pins := make([][]filter.Pin, len(messages))
	return pins, l.read(func() error {
		for i, q := range messages {
			if s := l.sessions[wire.ClientID{Tenant: q.Tenant, ID: q.ID}]; s != nil {
				pins[i] = s.pins[q.PacketID].Pins
			}
		}
		return nil
	})
}

// NewsQuestion asks which queues of a node's sessions have grown since an earlier News.
type NewsQuestion struct {
	Owner Owner  `cbor:"1,keyasint"`
	Since uint64 `cbor:"2,keyasint,omitempty"` // its Now
	Copy  uint64 `cbor:"3,keyasint,omitempty"`
}

// News answers a NewsQuestion.
type News struct {
	Now      uint64   `cbor:"1,keyasint,omitempty"`
	Sessions []uint64 `cbor:"2,keyasint,omitempty"` // their numbers
	// All says that each session must look for itself. Too many have grown, or one was discarded,
	// or another Copy of the MQTT state answers, which may be from a backup that lacks the session.
	All  bool   `cbor:"3,keyasint,omitempty"`
	Copy uint64 `cbor:"4,keyasint,omitempty"`
}

// maxNews bounds News.Sessions.
const maxNews = replyBytes / 9

// News answers a question. The channel is closed when there is more.
func (l *State) News(q *NewsQuestion) (n News, more <-chan struct{}, err error) {
	err = l.read(func() error {
		n, more = News{Now: l.Last, Copy: l.copy, All: q.Copy != l.copy || q.Since < l.discarded}, l.waiters.of(q.Owner)
		if n.All || l.owners[q.Owner] == nil {
			return nil
		}
		for s := range l.owners[q.Owner].pending {
			if s.grown > q.Since {
				n.Sessions = append(n.Sessions, s.number)
			}
		}
		return nil
	})
	if len(n.Sessions) > maxNews {
		n.Sessions, n.All = nil, true
	}
	return n, more, err
}

// Encoded is a message in a reply.
type Encoded struct {
	At      uint64 `cbor:"1,keyasint,omitempty"`
	Message []byte `cbor:"2,keyasint,omitempty"` // nil: it is gone
	// Sender and Counter are the id of a message from a conversation.
	Sender  uint64 `cbor:"3,keyasint,omitempty"`
	Counter uint64 `cbor:"4,keyasint,omitempty"`
	Seq     uint64 `cbor:"5,keyasint,omitempty"` // its number there
	Time    int64  `cbor:"6,keyasint,omitempty"` // see Kept.Time

	Uninvited bool `cbor:"180,keyasint,omitempty"`
}

// Decode is MessageOf without corrections of the time.
func (e *Encoded) Decode() (*mqttmsg.Message, error) { return MessageOf(e, nil) }

// MessageOf returns the message with its At and its corrected expiry, or nil if it is gone.
func MessageOf(e *Encoded, corrections walltime.Corrections) (*mqttmsg.Message, error) {
	if e.Message == nil {
		return nil, nil
	}
	m, err := mqttmsg.Decode(e.Message)
	if err != nil {
		return nil, ErrDamaged
	}
	m.At, m.Sender, m.Counter, m.Seq, m.Uninvited = e.At, e.Sender, e.Counter, e.Seq, e.Uninvited
	if e.Time != 0 {
		m.Expires = corrections.Deadline(e.Time, m.Expires)
	} else {
		m.Expires = deadline(corrections, e.At, e.Seq != 0, m.Expires)
	}
	return m, nil
}

func readMessages(rows Rows, at []uint64) ([]Encoded, error) {
	if len(at) == 0 {
		return nil, nil
	}
	keys := make([][]byte, len(at))
	for i := range at {
		keys[i] = key(rowMessage, at[i])
	}
	values, err := rows.Get(keys)
	messages := make([]Encoded, len(values))
	for i := range values {
		messages[i] = Encoded{At: at[i], Message: values[i]}
	}
	return messages, err
}
