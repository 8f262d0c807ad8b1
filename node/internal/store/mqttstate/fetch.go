package mqttstate

import (
	"slices"

	"imroute/mesh/wire"
)

// Cursor asks for the places of a session's queue after one.
type Cursor struct {
	Tenant string     `cbor:"1,keyasint,omitempty"`
	ID     string     `cbor:"2,keyasint"`
	Epoch  wire.Epoch `cbor:"3,keyasint"`
	After  uint64     `cbor:"4,keyasint,omitempty"`
}

// Fetched answers a list of cursors. It has each message once, however many sessions get it.
type Fetched struct {
	Parts    []Part    `cbor:"1,keyasint,omitempty"` // one for each cursor
	Messages []Encoded `cbor:"2,keyasint,omitempty"`
}

// Part has the places that follow a cursor. It may have none although there are some.
type Part struct {
	After uint64 `cbor:"5,keyasint,omitempty"` // that of the cursor, or the mark if that has passed it
	Items []Item `cbor:"1,keyasint,omitempty"`
	Reach uint64 `cbor:"2,keyasint,omitempty"` // the last place that can be fetched before further acks
	Tail  uint64 `cbor:"3,keyasint,omitempty"`
	Lost  bool   `cbor:"4,keyasint,omitempty"` // the connection no longer has the session
}

// Item is one place of a queue.
type Item struct {
	Step    Step     `cbor:"1,keyasint,omitempty"`
	Message int      `cbor:"2,keyasint,omitempty"` // in Fetched.Messages, if Step is Waiting
	QoS     uint8    `cbor:"3,keyasint,omitempty"`
	Retain  bool     `cbor:"4,keyasint,omitempty"`
	IDs     []uint32 `cbor:"5,keyasint,omitempty"`
	Shared  bool     `cbor:"6,keyasint,omitempty"` // the session has it as a member of a share
}

// Limits of a Part. Its last message may exceed the bytes.
const (
	partItems = 256
	partBytes = 256 << 10
)

// Fetch reads queues. Places never change, and those that are freed meanwhile are needed no more.
// So batches need not wait while the rows are read.
func (l *State) Fetch(rows Rows, cursors []Cursor) (*Fetched, error) {
	f := &fetch{Parts: make([]Part, len(cursors)), known: map[source]int{}}
	var open []reading
	err := l.read(func() error {
		for i, c := range cursors {
			s := l.sessions[wire.ClientID{Tenant: c.Tenant, ID: c.ID}]
			if !s.heldBy(c.Epoch) || c.After > s.Tail {
				f.Parts[i].Lost = true
				continue
			}
			c.After = max(c.After, s.Mark)
			f.Parts[i] = Part{After: c.After, Reach: s.reach(), Tail: s.Tail}
			if c.After < s.reach() {
				open = append(open, s.reading(&f.Parts[i], s.reach()))
			}
		}
		return nil
	})
	// A few queues at a time: the reply may be full after the first ones.
	for some := range slices.Chunk(open, 64) {
		if err == nil && f.size < replyBytes {
			err = f.read(rows, some)
		}
	}
	if err == nil {
		err = f.readMessages(rows)
	}
	return &f.Fetched, err
}

// reading is a Part that gets items.
type reading struct {
	span
	part  *Part
	steps []Step
}

// reading plans the items of a part, up to a place at most.
func (s *session) reading(part *Part, last uint64) reading {
	steps := s.Steps[min(part.After-s.Mark, uint64(len(s.Steps))):]
	places := span{s.number, part.After, min(last, part.After+partItems)}
	return reading{places, part, slices.Clone(steps[:min(len(steps), partItems)])}
}

// source is where a message of a reply comes from.
type source struct {
	at    uint64
	kept  bool
	topic string
}

// fetch is a Fetched in the making.
type fetch struct {
	Fetched
	sources []source // of Messages
	known   map[source]int
	size    int
}

func (f *fetch) read(rows Rows, some []reading) error {
	ranges := make([]Range, len(some))
	for i, r := range some {
		ranges[i] = r.rows()
	}
	chunks, err := rows.Scan(ranges)
	if err != nil {
		return err
	}
	for i, r := range some {
		entries, err := r.entries(chunks[i])
		if err != nil {
			return err
		}
		f.add(r, entries)
	}
	return nil
}

// itemBytes bounds the size of an Item without its IDs.
const itemBytes = 24

func (f *fetch) add(r reading, entries []entry) {
	size := 0
	for i := 0; i < len(entries) && size < partBytes && f.size < replyBytes; i++ {
		e := &entries[i]
		item := Item{QoS: e.QoS, Retain: e.Retain, IDs: e.IDs, Shared: e.Share != ""}
		if i < len(r.steps) {
			item.Step = r.steps[i]
		}
		if item.Step == Waiting {
			item.Message = f.include(e)
			size += e.Size
		}
		f.size += itemBytes + 5*len(e.IDs)
		r.part.Items = append(r.part.Items, item)
	}
}

// include returns the index of an entry's message.
func (f *fetch) include(e *entry) int {
	from := source{e.At, e.Kept, e.Topic}
	i, found := f.known[from]
	if !found {
		i = len(f.sources)
		f.known[from], f.sources = i, append(f.sources, from)
		f.size += itemBytes + e.Size
		if e.Kept {
			f.size += 2 * wire.MaxClientID // its size is that of the payload
		}
	}
	return i
}

func (f *fetch) readMessages(rows Rows) error {
	var ownAt, keptAt []uint64
	for _, from := range f.sources {
		if from.kept {
			keptAt = append(keptAt, from.at)
		} else {
			ownAt = append(ownAt, from.at)
		}
	}
	own, err := readMessages(rows, ownAt)
	var kept []*Kept
	if err == nil && len(keptAt) > 0 {
		kept, err = rows.Kept(keptAt)
	}
	if err != nil {
		return err
	}
	f.Messages = make([]Encoded, len(f.sources))
	for i, from := range f.sources {
		if from.kept {
			f.Messages[i], kept = from.encode(kept[0]), kept[1:]
		} else {
			f.Messages[i], own = own[0], own[1:]
		}
	}
	return nil
}

// encode makes a message of one from a conversation. k may be nil.
func (from source) encode(k *Kept) Encoded {
	if k == nil {
		return Encoded{}
	}
	m := k.message()
	m.Topic, m.Payload = from.topic, k.Payload
	if k.ToGroup {
		m.Topic = k.To
	}
	return Encoded{k.At, m.Append(nil), k.Sender, k.ID, k.Seq, k.Time, k.Uninvited}
}
