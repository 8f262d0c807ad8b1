package refusal

import (
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
)

// How many clients a node remembers at least. It remembers at most twice as many.
const (
	rememberedEnds     = 10_000
	rememberedRefusals = 2_000
)

// Record is an event as a node remembers it, and as it tells other nodes.
type Record struct {
	What   string        `cbor:"1,keyasint"`
	Client string        `cbor:"2,keyasint"` // the id, which may be a device of the user that was asked for
	Age    time.Duration `cbor:"3,keyasint"`
	Code   wire.Code     `cbor:"4,keyasint"`
	Text   string        `cbor:"5,keyasint,omitempty"`
	Target string        `cbor:"6,keyasint,omitempty"`
	Remote string        `cbor:"7,keyasint,omitempty"` // only of a session or a login
	Holder wire.ClientID `cbor:"8,keyasint,omitzero"`  // likewise, in a slot

	at time.Time
}

// memory has the last event of each client in three classes. So refused logins, which strangers can cause
// under any id, displace nothing else, and a client's farewell does not hide what it was refused before.
type memory struct {
	mu                     sync.Mutex
	ends, logins, refusals recent.Map[wire.ClientID, *Record]
}

func newMemory() memory {
	type records = recent.Map[wire.ClientID, *Record]
	return memory{
		ends: records{Limit: rememberedEnds}, logins: records{Limit: rememberedRefusals}, refusals: records{Limit: rememberedRefusals},
	}
}

// put remembers an event for its client, and for the client's user.
func (m *memory) put(e *Event, now time.Time) {
	if e.Client.ID == "" {
		return
	}
	r := &Record{What: e.What.String(), Client: e.Client.ID, Code: e.Code, Text: e.Text, Target: e.Target, Holder: e.Holder, at: now}
	class := &m.refusals
	switch e.What {
	case Session:
		class, r.Remote = &m.ends, e.remote()
	case Login:
		class, r.Remote = &m.logins, e.remote()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	class.Put(e.Client, r)
	if user := e.Client.User(); user != e.Client.ID {
		class.Put(wire.ClientID{Tenant: e.Client.Tenant, ID: user}, r)
	}
}

// Last returns what this node remembers of a client or user: the last end of a session, the last refused
// login, and the last other refusal.
func (b *Log) Last(client wire.ClientID) (last []Record) {
	m := &b.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, class := range []*recent.Map[wire.ClientID, *Record]{&m.ends, &m.logins, &m.refusals} {
		if r, ok := class.Get(client); ok {
			aged := *r
			aged.Age = time.Since(r.at)
			last = append(last, aged)
		}
	}
	return last
}
