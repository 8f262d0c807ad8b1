package mqttstate

import (
	"slices"

	"imroute/mesh/wire"
)

// ExportQuestion asks for a part of what is stored of a user. It has one of User, ID and Messages.
type ExportQuestion struct {
	Tenant   string   `cbor:"1,keyasint,omitempty"`
	User     string   `cbor:"2,keyasint,omitempty"` // for the ids of the user's sessions
	ID       string   `cbor:"3,keyasint,omitempty"` // for a page of this session's queue
	After    uint64   `cbor:"4,keyasint,omitempty"` // a place of that queue
	Will     bool     `cbor:"5,keyasint,omitempty"` // for the session's will instead
	Messages []uint64 `cbor:"6,keyasint,omitempty"` // for the first of some messages that a Search has found
}

// Exported answers an ExportQuestion.
type Exported struct {
	IDs      []string  `cbor:"1,keyasint,omitempty"` // sorted
	Messages []Encoded `cbor:"2,keyasint,omitempty"`
	Next     uint64    `cbor:"3,keyasint,omitempty"` // the After of the queue's next page; 0: there is none
}

// Export answers a question.
func (l *State) Export(rows Rows, q *ExportQuestion) (e Exported, err error) {
	client := wire.ClientID{Tenant: q.Tenant, ID: q.ID}
	switch {
	case q.User != "":
		e.IDs, err = l.sessionsOf(q.Tenant, q.User)
	case q.Will:
		e.Messages, err = l.willOf(client)
	case q.ID != "":
		return l.queuePage(rows, client, q.After)
	default:
		e.Messages, err = firstMessages(rows, q.Messages)
	}
	return e, err
}

func (l *State) sessionsOf(tenant, user string) (ids []string, err error) {
	err = l.read(func() error {
		for client := range l.sessions {
			if client.Tenant == tenant && client.User() == user {
				ids = append(ids, client.ID)
			}
		}
		return nil
	})
	slices.Sort(ids)
	return ids, err
}

func (l *State) willOf(client wire.ClientID) (will []Encoded, err error) {
	err = l.read(func() error {
		if s := l.sessions[client]; s != nil && s.will != nil {
			will = []Encoded{{Message: s.will.Message}}
		}
		return nil
	})
	return will, err
}

// queuePage is Fetch for a session that need not be connected, and without its Window.
func (l *State) queuePage(rows Rows, client wire.ClientID, after uint64) (Exported, error) {
	var part Part
	var open []reading
	var deferred []entry // of the page
	err := l.read(func() error {
		if s := l.sessions[client]; s != nil && max(after, s.Mark) < s.Tail {
			part.After = max(after, s.Mark)
			open = []reading{s.reading(&part, s.Tail)}
			last := s.deferredEntries()
			if left := s.Tail - part.After; left <= uint64(len(last)) {
				deferred = last[len(last)-int(left):]
			}
		}
		return nil
	})
	if err != nil || open == nil {
		return Exported{}, err
	}
	f := &fetch{known: map[source]int{}}
	if deferred != nil {
		f.add(open[0], deferred)
	} else {
		err = f.read(rows, open)
	}
	if err == nil {
		err = f.readMessages(rows)
	}
	// Without items, the client has acknowledged the first ones meanwhile.
	return Exported{Messages: f.Messages, Next: part.After + uint64(max(len(part.Items), 1))}, err
}

// firstMessages reads as many messages as a reply takes, one by one because their sizes are unknown.
func firstMessages(rows Rows, at []uint64) (all []Encoded, _ error) {
	const most = 64
	for i, size := 0, 0; i < min(len(at), most) && size < replyBytes; i++ {
		one, err := readMessages(rows, at[i:i+1])
		if err != nil {
			return nil, err
		}
		all, size = append(all, one[0]), size+len(one[0].Message)
	}
	return all, nil
}
