// Package mqttstate has the rules for all that MQTT stores: persistent sessions with their queues,
// retained messages and wills.
//
// It is a state machine over ordered rows. Package store keeps the rows, in Pebble or in
// PostgreSQL, and applies commands in the order of its log. All copies must come to the same rows,
// so a command has no clock but that of its batch, and nothing depends on the order of a Go map.
// Package persist is the other end: it makes the commands of a node. DESIGN.md has the reasons.
package mqttstate

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"imroute/mesh/wire"
)

// State has the rows in memory that every command may need: sessions, subscriptions and wills.
// Queues and messages stay in the rows. One goroutine at a time may call Apply, Idle and Current.
// Any may read.
type State struct {
	mu     sync.RWMutex // held by Apply until its rows are written
	broken bool         // an Apply has failed halfway
	shrunk bool         // the last Apply has removed a subscription

	totals
	sessions   map[wire.ClientID]*session
	numbered   map[uint64]*session        // the same, by their numbers
	broadcasts []*broadcast               // the oldest first
	users      map[wire.ClientID]holdings // see countUser
	tenants    map[string]*index
	subscribed int    // in all of these
	refiltered uint64 // see Stamp
	owners     map[Owner]*owned
	deadlines  deadlines
	losing     map[*session]struct{} // see record.Losing
	streams    map[uint64]*stream
	ended      []endedQueue          // by their number
	outbox     map[uint64]*Outgoing  // by the At of the message
	sending    map[wire.ClientID]int // how many of these each client has
	fences     fences
	recents    recents
	byLevel    retainedIndex // see fitIndex

	// For a Search: when an entry of each tenant last went to another queue. Nothing is known up to loaded.
	moved  map[string]uint64
	loaded uint64

	meanwhile meanwhile
	waiters   waiters
	refused   refusedWills
	copy      uint64 // random, see News
	discarded uint64 // the last batch that has ended a connected session
}

// totals is the row that every batch writes.
type totals struct {
	// Last is the highest number so far. Sessions, messages and batches draw from it.
	Last     uint64 `cbor:"1,keyasint,omitempty"`
	Retained int64  `cbor:"2,keyasint,omitempty"`
	Messages int64  `cbor:"3,keyasint,omitempty"`
	Dropped  int64  `cbor:"4,keyasint,omitempty"`
	Expiring int64  `cbor:"5,keyasint,omitempty"` // retained messages with an expiry
}

// Errors of a State.
var (
	ErrDamaged = errors.New("a row of the stored MQTT sessions is damaged")
	ErrBroken  = errors.New("the stored MQTT sessions must be read again")
)

// New returns the State of a store without rows.
func New() *State {
	return &State{
		copy:     rand.Uint64() | 1,
		numbered: map[uint64]*session{},
		sessions: map[wire.ClientID]*session{}, tenants: map[string]*index{}, owners: map[Owner]*owned{},
		streams: map[uint64]*stream{}, outbox: map[uint64]*Outgoing{}, sending: map[wire.ClientID]int{},
		losing: map[*session]struct{}{}, users: map[wire.ClientID]holdings{}, recents: recents{last: map[Owner]uint64{}}, moved: map[string]uint64{},
	}
}

// loadRows is how many rows Load reads at a time.
const loadRows = 10_000

// Load reads a State. The rows must not change meanwhile.
func Load(rows Rows) (*State, error) {
	l := New()
	var parent *session
	for from := []byte{rowTotals}; ; {
		page, err := scan(rows, Range{From: from, To: []byte{firstUnloaded}, Limit: loadRows})
		if err != nil {
			return nil, err
		}
		for _, row := range page {
			if parent, err = l.load(row, parent); err != nil {
				return nil, fmt.Errorf("row %x: %w", row.Key, err)
			}
		}
		if len(page) < loadRows {
			break
		}
		from = successor(page[len(page)-1].Key)
	}
	if err := l.fitIndex(rows); err != nil {
		return nil, err
	}
	l.loaded = l.Last
	for _, s := range l.sessions {
		l.attach(s)
		l.settled(s, false)
	}
	l.recents.floor, l.recents.last[Owner{}] = l.Last, l.Last
	return l, nil
}

// load takes one row. The parts of a session follow its own row, so load returns the latest session.
func (l *State) load(row Row, parent *session) (*session, error) {
	kind := row.Key[0]
	if kind == rowTotals {
		return nil, decode(row.Value, &l.totals)
	}
	if len(row.Key) < numberedKey {
		return nil, ErrDamaged
	}
	number, part := numberIn(row.Key), row.Key[numberedKey:]
	switch {
	case kind == rowStream:
		l.streams[number] = &stream{}
		return nil, decode(row.Value, l.streams[number])
	case kind == rowEnded:
		l.ended = append(l.ended, endedQueue{number: number})
		return nil, decode(row.Value, &l.ended[len(l.ended)-1])
	case kind == rowFence:
		f := &fence{at: number}
		err := decode(row.Value, f)
		l.fences.add(f)
		return nil, err
	case kind == rowBroadcast:
		return nil, l.loadBroadcast(number, row.Value)
	case kind == rowOutgoing:
		out := &Outgoing{At: number}
		err := decode(row.Value, out)
		l.addOutgoing(out)
		return nil, err
	case kind == rowSession && len(part) == 0:
		s := &session{number: number}
		err := decode(row.Value, &s.record)
		l.sessions[s.client()], l.numbered[number] = s, s
		l.countUser(s.client(), 1, 0)
		return s, err
	case kind == rowSession && parent != nil && parent.number == number:
		return parent, l.loadPart(parent, part, row.Value)
	}
	return nil, ErrDamaged
}

// Idle reports whether no session subscribes to anything. Messages of conversations need no Apply
// then.
func (l *State) Idle() bool { return len(l.tenants) == 0 }

// TotalsKey returns the key of the row that Current looks at.
func TotalsKey() []byte { return []byte{rowTotals} }

// Current reports whether l belongs to the rows in which TotalsKey has this value.
func (l *State) Current(value []byte) bool {
	var found totals
	return !l.broken && (value == nil || decode(value, &found) == nil) && found == l.totals
}
