package history

import (
	"time"

	"imroute/mesh/wire"
)

// Draft has the rules of all stores, and applies ops to rows in memory. NewDraft names the rows
// that the ops concern. The store reads these rows, calls Apply for each op, and writes what
// changed. The store chooses K, its key of users and conversations. A Draft is for one goroutine.
type Draft[K comparable] struct {
	Time       time.Time
	Last       At     // the last change
	Generation uint16 // of new numbers
	Floor      Seq    // new messages have higher numbers, see Life.Seq
	// Remembers says that the store has rows for spans and deletions, see removal.go.
	Remembers bool

	Tops    map[K]Top
	Senders map[uint64]Latest
	Members map[[2]K]*Membership       // by user and conversation; nil: the user is not in it
	Sent    map[wire.MessageID]*Change // messages with the ids of the ops; nil: none
	Named   map[Place[K]]*Change       // messages that ops recall or pass on; nil: none

	Fresh []Change
	// Places has the conversation of each change in Fresh, and its last message then. The Seq of
	// marks, joins and leaves is 0.
	Places   []Place[K]
	Recalled []*Change   // messages that lost their payload
	Ended    map[At]Span // by their Leave in Fresh

	usage map[string]Usage // see Limit; nil: there are no quotas

	ops          []Op
	in           []K // the conversation of each op
	conversation func(tenant, user string, with Address) K
	user         func(tenant, user string) K
}

// Top is the last message of a conversation, and its last message or recall.
type Top struct {
	Seq Seq `json:"seq"`
	At  At  `json:"at"`
}

// Latest is a sender's message with the highest id.
type Latest struct {
	ID uint64
	At At
}

// Place names a message.
type Place[K comparable] struct {
	Conversation K   `json:"conversation"`
	Seq          Seq `json:"place"`
}

// Membership is a user's part in a conversation. The tags name columns.
type Membership struct {
	To      Address `json:"-" db:"-"`
	Joined  Seq     `json:"joined"` // nothing up to here is for the user
	Read    Seq     `json:"read"`
	Seen    Seq     `json:"seen"` // a user of a direct conversation: the other has read up to here
	Changed At      `json:"changed"`
	Dirty   bool    `json:"-" db:"-"` // to be written
}

// NewDraft returns a Draft whose rows are empty. Its functions make the keys of the store.
func NewDraft[K comparable](ops []Op, conversation func(tenant, user string, with Address) K, user func(tenant, user string) K) *Draft[K] {
	n := len(ops)
	d := &Draft[K]{
		Tops: make(map[K]Top, n), Senders: make(map[uint64]Latest, n), Members: map[[2]K]*Membership{},
		Sent: make(map[wire.MessageID]*Change, n), Named: map[Place[K]]*Change{},
		Fresh: make([]Change, 0, n), // Sent and Named refer to its elements, so they never move
		ops:   ops, in: make([]K, n), conversation: conversation, user: user,
	}
	for i := range ops {
		o := &ops[i]
		if o.Kind > Forget && o.Kind != Erase {
			continue
		}
		from := UserOf(o.From)
		conv := conversation(o.Tenant, from, o.To)
		d.in[i], d.Tops[conv] = conv, Top{}
		if o.Kind == Send {
			d.Senders[o.Sender], d.Sent[wire.MessageID{Instance: o.Sender, Counter: o.ID}] = Latest{}, nil
			if o.Withheld {
				d.Members[[2]K{user(o.Tenant, o.To.Name), conv}] = nil
			}
			for _, r := range o.Refs {
				of := conversation(o.Tenant, from, Address{r.Kind, r.To})
				d.Members[[2]K{user(o.Tenant, from), of}], d.Named[Place[K]{of, Seq(r.Seq)}] = nil, nil
			}
			continue
		}
		d.Members[[2]K{user(o.Tenant, from), conv}] = nil
		if o.Kind == Recall {
			d.Named[Place[K]{conv, o.Seq}] = nil
		} else if o.To.Kind == wire.ToClient {
			d.Members[[2]K{user(o.Tenant, o.To.Name), conv}] = nil
		}
	}
	return d
}

// Apply carries out an op of a user. Ops of the store itself are left to the store.
func (d *Draft[K]) Apply(i int) Answer {
	o, conv, from := &d.ops[i], d.in[i], UserOf(d.ops[i].From)
	if o.Kind == Send {
		return d.send(o, from, conv)
	}
	me := [2]K{d.user(o.Tenant, from), conv}
	m, top := d.Members[me], d.Tops[conv].Seq
	switch o.Kind {
	case Recall:
		return d.recall(o, me)
	case Read:
		return d.read(o, conv, m)
	case Join:
		if m != nil {
			return Answer{Code: wire.Joined}
		}
		if !d.fits(o.Tenant, MessageBytes) {
			return Answer{Code: wire.Full}
		}
		at := d.add(*o, Place[K]{Conversation: conv}).At
		d.Members[me] = &Membership{To: o.To, Joined: top, Read: top, Changed: at, Dirty: true}
		return Answer{Code: wire.Joined, At: at}
	case Leave:
		return d.leave(o, me)
	case Forget:
		return d.forget(*o, conv)
	case Erase:
		return d.erase(*o, me)
	}
	return Answer{Code: wire.OK}
}

// next returns the number that follows n. It has the present generation, at least.
func (d *Draft[K]) next(n uint64) uint64 {
	return max(n+1, uint64(wire.MakeEpoch(d.Generation, wire.Epoch(n).Counter()+1)))
}

// add makes o a change. Members who were away hear of it if at has a Seq.
func (d *Draft[K]) add(o Op, at Place[K]) *Change {
	d.Last = At(d.next(uint64(d.Last)))
	if at.Seq != 0 {
		d.Tops[at.Conversation] = Top{at.Seq, d.Last}
	}
	d.Fresh, d.Places = append(d.Fresh, Change{At: d.Last, Time: d.Time, Op: o}), append(d.Places, at)
	return &d.Fresh[len(d.Fresh)-1]
}

func (d *Draft[K]) send(o *Op, from string, conv K) Answer {
	id, before := wire.MessageID{Instance: o.Sender, Counter: o.ID}, d.Senders[o.Sender]
	if o.ID <= before.ID {
		switch c := d.Sent[id]; {
		case c == nil && o.ID == before.ID: // stored, and deleted since
			return Answer{Code: wire.Gone}
		case c == nil: // overtaken, or deleted
			return Answer{Code: wire.OutOfOrder}
		case d.conversation(c.Tenant, UserOf(c.From), c.To) != conv: // an id names one message
			return Answer{Code: wire.BadRequest}
		default:
			return Answer{wire.Stored, c.Seq, c.At}
		}
	}
	for _, r := range o.Refs {
		of := d.conversation(o.Tenant, from, Address{r.Kind, r.To})
		if c := d.visible([2]K{d.user(o.Tenant, from), of}, Seq(r.Seq)); c == nil || c.Gone || WithheldFrom(&c.Op, from) {
			return Answer{Code: wire.Gone}
		}
	}
	if !d.take(o.Tenant, MessageBytes+len(o.Payload)) {
		return Answer{Code: wire.Full}
	}
	top := d.Tops[conv].Seq
	if top == 0 && o.To.Kind == wire.ToClient { // now both users find the conversation
		d.Members[[2]K{d.user(o.Tenant, from), conv}] = &Membership{To: o.To, Dirty: true}
		d.Members[[2]K{d.user(o.Tenant, o.To.Name), conv}] = &Membership{To: Address{Name: from}, Dirty: true}
	}
	at := Place[K]{conv, Seq(d.next(uint64(max(top, d.Floor))))}
	if o.Withheld {
		d.hideConversation(o, conv, top, at.Seq)
	}
	c := d.add(*o, at)
	c.Seq, c.before = at.Seq, before.At
	d.Senders[o.Sender], d.Sent[id] = Latest{o.ID, c.At}, c
	if _, named := d.Named[at]; named {
		d.Named[at] = c
	}
	return Answer{wire.Stored, c.Seq, c.At}
}

// visible returns a message if a user may read it, and nil otherwise.
func (d *Draft[K]) visible(in [2]K, seq Seq) *Change {
	if m := d.Members[in]; m == nil || seq <= m.Joined {
		return nil
	}
	return d.Named[Place[K]{in[1], seq}]
}

func (d *Draft[K]) recall(o *Op, me [2]K) Answer {
	c := d.Named[Place[K]{me[1], o.Seq}]
	own := c != nil && UserOf(c.From) == UserOf(o.From) // the author need not be a member
	switch {
	case !own && (d.visible(me, o.Seq) == nil || c.Withheld):
		return Answer{Code: wire.Gone}
	case !own:
		return Answer{Code: wire.Forbidden}
	case c.Gone:
		return Answer{Code: wire.OK, Seq: o.Seq}
	}
	c.Gone, c.Payload, c.Refs = true, nil, nil
	d.Recalled = append(d.Recalled, c)
	recall := d.add(*o, Place[K]{me[1], d.Tops[me[1]].Seq})
	recall.Withheld = c.Withheld
	return Answer{wire.OK, o.Seq, recall.At}
}

func (d *Draft[K]) read(o *Op, conv K, m *Membership) Answer {
	if m == nil {
		return Answer{Code: wire.Forbidden}
	}
	c := *o
	if c.Seq = min(o.Seq, d.Tops[conv].Seq); c.Seq <= max(m.Read, m.Joined) {
		return Answer{Code: wire.OK, Seq: m.Read}
	}
	mark := d.add(c, Place[K]{Conversation: conv})
	if d.Remembers { // so that an Erase finds all marks
		mark.before = m.Changed
	}
	at := mark.At
	m.Read, m.Changed, m.Dirty = c.Seq, at, true
	if o.To.Kind == wire.ToClient && o.To.Name != UserOf(o.From) && !o.Withheld {
		if other := d.Members[[2]K{d.user(o.Tenant, o.To.Name), conv}]; other != nil {
			other.Seen, other.Changed, other.Dirty = c.Seq, at, true
		}
	}
	return Answer{wire.OK, c.Seq, at}
}
