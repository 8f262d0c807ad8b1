package store

import (
	"time"

	"imroute/mesh/wire"
)

// Txn has the rules of all stores, and applies ops to rows in memory. NewTxn names the rows
// that the ops concern. The store reads these rows, calls Apply for each op, and writes what
// changed. The store chooses K, its key of users and conversations. A Txn is for one goroutine.
type Txn[K comparable] struct {
	Time       time.Time
	Last       At     // the last change
	Generation uint16 // of new numbers
	Floor      Seq    // new messages have higher numbers, see Timeline.Seq
	// Remembers says that the store has rows for spans and deletions, see removal.go.
	Remembers bool
	// Defers says that the store has Format7, in which the MQTT state writes broadcasts in steps.
	Defers bool
	// IgnoresMarks says that the store has Format10, from which on a read mark does not make it count a list.
	IgnoresMarks bool

	Tops    map[K]Top
	Senders map[uint64]Latest
	Members map[[2]K]*Membership       // by user and conversation; nil: the user is not in it
	Sent    map[wire.MessageID]*Change // messages with the ids of the ops, or see LatestOf; nil: none
	Named   map[Place[K]]*Change       // messages that ops recall or pass on; nil: none

	Fresh []Change // those of Kind 0 were deleted again, and are not written
	// Places has the conversation of each change in Fresh, and its last message then. The Seq of
	// marks, joins and leaves is 0.
	Places    []Place[K]
	Recalled  []*Change     // messages that lost their payload
	Rewritten map[At][]byte // the new payloads of earlier changes; a recall or a deletion prevails
	Ended     map[At]Span   // by their Leave in Fresh

	attributeCache[K]

	forgotten map[K]Seq        // the messages up to here are deleted by this Txn
	usage     map[string]Usage // see Limit; nil: there are no quotas

	reserved  bool   // the op in hand is a part, for which its commit has checked the quota
	committer string // the id of that commit, unless it is a save without a message

	ops          []Op        // followed by their parts
	firstPart    map[int]int // of each op that has some
	savings      []*Saving   // the payloads of the ops that have one; nil: none has
	index        int         // of the op in hand
	in           []K         // the conversation of each op
	conv         K           // that of the op in hand
	tenant       string      // likewise
	conversation func(tenant, user string, with Address) K
	user         func(tenant, user string) K
	lastUser     wire.ClientID // see namespaceOfID
	lastUserKey  K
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

// NewTxn returns a Txn whose rows are empty. Its functions make the keys of the store.
func NewTxn[K comparable](ops []Op, conversation func(tenant, user string, with Address) K, user func(tenant, user string) K) *Txn[K] {
	own := len(ops)
	ops = WithParts(ops)
	n := len(ops)
	d := &Txn[K]{
		Tops: make(map[K]Top, n), Senders: make(map[uint64]Latest, n), Members: map[[2]K]*Membership{},
		Sent: make(map[wire.MessageID]*Change, n), Named: map[Place[K]]*Change{},
		Fresh: make([]Change, 0, n), // Sent and Named refer to its elements, so they never move
		ops:   ops, in: make([]K, n), conversation: conversation, user: user,
	}
	for i, next := 0, own; i < n; i++ {
		o := &ops[i]
		if o.Parts > 0 {
			if d.firstPart == nil {
				d.firstPart = map[int]int{}
			}
			d.firstPart[i], next = next, next+o.Parts
		}
		if need := kinds[o.Kind].need; need != nil {
			d.index, d.conv, d.tenant = i, conversation(o.Tenant, UserOf(o.From), o.To), o.Tenant
			d.in[i], d.Tops[d.conv] = d.conv, Top{}
			need(d, o)
			d.needStamps(o)
		}
	}
	return d
}

// txnRules has the methods of a Txn that the table of kinds names. The table cannot name those of a
// generic type. Each gets an op in the conversation Txn.conv.
type txnRules interface {
	scheduleRules
	workRules

	needSend(*Op)
	needMessage(*Op)
	needMembers(*Op)
	needRead(*Op)
	needJoin(*Op)
	needLeave(*Op)
	needRoom(*Op)
	needState(*Op)
	needEdit(*Op)
	needEnd(*Op)
	needData(*Op)
	needClaim(*Op)
	needListed(*Op)
	needReaction(*Op)
	needPreferences(*Op)
	needLastSeen(*Op)
	needCursor(*Op)
	needDeletion(*Op)
	needDroppedIDRow(*Op)

	send(*Op) Answer
	recall(*Op) Answer
	read(*Op) Answer
	join(*Op) Answer
	leave(*Op) Answer
	stay(*Op) Answer
	deletion(*Op) Answer
	forget(*Op) Answer
	erase(*Op) Answer
	setRoom(*Op) Answer
	reveal(*Op) Answer
	deleteRoom(*Op) Answer
	edit(*Op) Answer
	append(*Op) Answer
	end(*Op) Answer
	abandon(*Op) Answer
	setData(*Op) Answer
	claim(*Op) Answer
	stop(*Op) Answer
	stall(*Op) Answer
	react(*Op) Answer
	unreact(*Op) Answer
	retract(*Op) Answer
	prefer(*Op) Answer
	setLastSeen(*Op) Answer
	deleteLastSeen(*Op) Answer
	setCursor(*Op) Answer
	applyDropIDRow(*Op) Answer

	idStateRules
}

// maker is the key in Members of the user who makes an op.
func (d *Txn[K]) maker(o *Op) [2]K { return [2]K{d.user(o.Tenant, UserOf(o.From)), d.conv} }

// other is the key in Members of the other user of a direct conversation.
func (d *Txn[K]) other(o *Op) [2]K { return [2]K{d.user(o.Tenant, o.To.Name), d.conv} }

// needSend names the rows that tell a repeat, and the messages that the op passes on.
func (d *Txn[K]) needSend(o *Op) {
	d.Senders[o.Sender], d.Sent[wire.MessageID{Instance: o.Sender, Counter: o.ID}] = Latest{}, nil
	if o.JobKey != nil {
		d.needJobKey(o.JobKey)
	}
	if o.Withheld {
		d.Members[d.other(o)] = nil
	}
	if o.Scheduling != nil {
		d.needScheduleRows(o)
	}
	if o.Queueing != nil {
		d.needQueueing(o)
	}
	d.needOpenCount(o)
	from := UserOf(o.From)
	for _, r := range o.Refs {
		of := d.conversation(o.Tenant, from, Address{r.Kind, r.To})
		d.Members[[2]K{d.user(o.Tenant, from), of}], d.Named[Place[K]{of, Seq(r.Seq)}] = nil, nil
	}
}

// needOnlyTop is for an op that reads no more than NewTxn names for each.
func needOnlyTop(txnRules, *Op) {}

// needMessage names message Seq, and the maker's membership.
func (d *Txn[K]) needMessage(o *Op) {
	d.Members[d.maker(o)], d.Named[Place[K]{d.conv, o.Seq}] = nil, nil
}

// needMembers names the maker's membership, and in a direct conversation that of the other user.
func (d *Txn[K]) needMembers(o *Op) {
	d.Members[d.maker(o)] = nil
	if o.To.Kind == wire.ToClient {
		d.Members[d.other(o)] = nil
	}
}

func (d *Txn[K]) needRead(o *Op) {
	if d.needMembers(o); o.Queueing != nil {
		d.needIDRow(UserOf(o.From), queueKey)
	}
}

// Apply carries out an op in a conversation. Any other known op is left to the store, see Maintain.
func (d *Txn[K]) Apply(i int) Answer {
	o := &d.ops[i]
	traits := &kinds[o.Kind]
	switch {
	case !Known(o.Kind):
		return Answer{Code: wire.BadRequest}
	case traits.rule == nil:
		return Answer{Code: wire.OK}
	}
	d.index, d.conv, d.tenant = i, d.in[i], o.Tenant
	if code := d.refusal(o, traits.Maker); code != wire.None {
		return Answer{Code: code}
	}
	if isStamped(o) {
		return d.applyOnce(*o)
	}
	return traits.rule(d, o)
}

// refusal returns why a user is not the maker that an op needs, or wire.None.
func (d *Txn[K]) refusal(o *Op, maker Maker) wire.Code {
	switch maker {
	case Member:
		if d.Members[d.maker(o)] == nil {
			return wire.Forbidden
		}
	case Reader:
		if c := d.visible(d.maker(o), o.Seq); c == nil || WithheldFrom(&c.Op, UserOf(o.From)) {
			return wire.Gone
		}
	case Author:
		c := d.Named[Place[K]{d.conv, o.Seq}]
		if c != nil && UserOf(c.From) == UserOf(o.From) {
			return wire.None
		}
		if d.visible(d.maker(o), o.Seq) == nil || c.Withheld {
			return wire.Gone
		}
		return wire.Forbidden
	}
	return wire.None
}

// next returns the number that follows n. It has the present generation, at least.
func (d *Txn[K]) next(n uint64) uint64 {
	return max(n+1, uint64(wire.MakeEpoch(d.Generation, wire.Epoch(n).Counter()+1)))
}

// add makes o a change. Members who were away hear of it if at has a Seq.
func (d *Txn[K]) add(o Op, at Place[K]) *Change {
	setTerms(&o, terms{Data: o.Data, Relay: o.Relay, Trace: o.Trace})
	d.Last = At(d.next(uint64(d.Last)))
	if at.Seq != 0 {
		d.Tops[at.Conversation] = Top{at.Seq, d.Last}
	}
	d.Fresh, d.Places = append(d.Fresh, Change{At: d.Last, Time: d.Time, Op: o}), append(d.Places, at)
	return &d.Fresh[len(d.Fresh)-1]
}

func (d *Txn[K]) send(o *Op) Answer {
	if o.Scheduling != nil {
		return d.sendDue(o)
	}
	return d.sendNow(o, nil)
}

// sendNow takes a Send without a Scheduling. due is the one that it had, or nil.
func (d *Txn[K]) sendNow(o *Op, due *Scheduling) Answer {
	if o.Queueing != nil {
		return d.enqueue(o, due)
	}
	return d.sendChat(o)
}

func (d *Txn[K]) sendChat(o *Op) Answer {
	if o.JobKey != nil {
		return d.sendJob(o)
	}
	from, conv := UserOf(o.From), d.conv
	id, before := wire.MessageID{Instance: o.Sender, Counter: o.ID}, d.Senders[o.Sender]
	if o.Imported && before.ID != 0 && before.ID != o.ID { // its key has come with another time
		return Answer{Code: wire.BadRequest}
	}
	if o.ID <= before.ID {
		switch c := d.Sent[id]; {
		case c == nil && o.ID == before.ID: // stored, and deleted since
			return Answer{Code: wire.Gone}
		case c == nil: // overtaken, or deleted
			return Answer{Code: wire.OutOfOrder}
		case d.conversation(c.Tenant, UserOf(c.From), c.To) != conv: // an id names one message
			return Answer{Code: wire.BadRequest}
		case o.Author != 0:
			return Answer{Reopens, c.Seq, c.At}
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
	if d.hasMostOpen(o) {
		return Answer{Code: wire.RateLimited}
	}
	if !d.take(o.Tenant, MessageBytes+len(o.Payload)+len(o.Data)) {
		return d.overQuota(o.Tenant)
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
	if _, needed := d.Sent[LatestOf(o.Sender)]; needed {
		d.Sent[LatestOf(o.Sender)] = c
	}
	if _, named := d.Named[at]; named {
		d.Named[at] = c
	}
	if o.Streamed || o.Data != "" {
		d.begin(*o, c.Seq, &State{})
	}
	return Answer{wire.Stored, c.Seq, c.At}
}

// visible returns a message if a user may read it, and nil otherwise.
func (d *Txn[K]) visible(in [2]K, seq Seq) *Change {
	if m := d.Members[in]; m == nil || seq <= m.Joined {
		return nil
	}
	return d.Named[Place[K]{in[1], seq}]
}

func (d *Txn[K]) recall(o *Op) Answer {
	c := d.Named[Place[K]{d.conv, o.Seq}]
	if c.Gone {
		return Answer{Code: wire.OK, Seq: o.Seq}
	}
	Withdraw(c)
	d.Recalled = append(d.Recalled, c)
	delete(d.Rewritten, c.At)
	d.dropRevisions(o.Seq, o.Seq)
	if o.To.Kind == wire.ToClient {
		d.dropAttribute(d.conv, jobCopyKey(o.Seq))
	}
	recall := d.add(*o, Place[K]{d.conv, d.Tops[d.conv].Seq})
	recall.Withheld = c.Withheld
	return Answer{wire.OK, o.Seq, recall.At}
}

func (d *Txn[K]) join(o *Op) Answer {
	me, top := d.maker(o), d.Tops[d.conv].Seq
	if d.Members[me] != nil {
		return d.confirm(o)
	}
	if !d.fits(o.Tenant, MessageBytes) {
		return d.overQuota(o.Tenant)
	}
	at := d.add(*o, Place[K]{Conversation: d.conv}).At
	d.Members[me] = &Membership{To: o.To, Joined: top, Read: top, Changed: at, Dirty: true}
	if d.showsAllHistory() {
		d.Members[me].Joined = 0
	}
	if o.SelfMade {
		d.putAttribute(me[0], Attribute{Key: selfMadeKey(o.To.Name)})
	}
	return Answer{Code: wire.Joined, At: at}
}

func (d *Txn[K]) read(o *Op) Answer {
	conv, m := d.conv, d.Members[d.maker(o)]
	if o.Queueing != nil {
		d.readJobs(o)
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
		if other := d.Members[d.other(o)]; other != nil {
			other.Seen, other.Changed, other.Dirty = c.Seq, at, true
		}
	}
	return Answer{wire.OK, c.Seq, at}
}
