package raftfsm

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"
	"unsafe"

	"imroute/mesh/wire"
)

// MaxHoldings bounds the pairs of a topic and a live incarnation that holds it, and so their
// memory. A topic with members on three nodes counts three times. A Join beyond the limit is answered
// OpOverloaded: see hasRoomForTopic.
const MaxHoldings = 4_000_000

// Holder is an incarnation of a node that has at least one member of a topic.
type Holder struct {
	Node        wire.NodeID
	Incarnation wire.Incarnation
}

// Topics use the same pages as routes. A row stands for a topic and a block of 224 owner ordinals.
// The 28 bytes that a route has for owner and session are a bit set of the holders here. In a
// cluster of up to about 200 incarnations, each topic therefore takes one row, however many nodes
// hold it.
const (
	blockWords = 7
	blockBits  = 32 * blockWords
	blockKey   = 3 // bytes before the tenant in a row's key: kind, block
)

// topicBuf is space for a key on the caller's stack.
type topicBuf [blockKey + wire.MaxTenant]byte

// topicKey returns the key of a topic's row for a block of owners. It shares memory with buf.
func topicKey(hk wire.HashKey, buf *topicBuf, t wire.Topic, block int) key {
	buf[0], buf[1], buf[2] = byte(t.Kind), byte(block), byte(block>>8)
	n := copy(buf[blockKey:], t.Tenant)
	c := wire.ClientID{Tenant: unsafe.String(&buf[0], blockKey+n), ID: t.Name}
	h := hk.ID(c)
	return key{h, h, c}
}

// topicAt returns the topic and the block of a row. The topic shares memory with the page.
func topicAt(p page, off int) (t wire.Topic, block int) {
	c := p.client(off)
	return wire.Topic{Kind: wire.TopicKind(c.Tenant[0]), Tenant: c.Tenant[blockKey:], Name: c.ID}, int(c.Tenant[1]) | int(c.Tenant[2])<<8
}

func topicStripe(hk wire.HashKey, t wire.Topic) int { return stripeOf(hk.Topic(t)) }

func (p page) word(off, i int) uint32       { return le.Uint32(p[off+4*i:]) }
func (p page) setWord(off, i int, x uint32) { le.PutUint32(p[off+4*i:], x) }

// holders yields every owner in a row, in rising order. That includes void owners.
func (p page) holders(off, block int) iter.Seq[uint32] {
	return func(yield func(ord uint32) bool) {
		for i := range blockWords {
			for x := p.word(off, i); x != 0; x &= x - 1 {
				if !yield(uint32(block*blockBits + 32*i + bits.TrailingZeros32(x))) {
					return
				}
			}
		}
	}
}

// anyLive tells whether a live owner holds the topic of a row.
func anyLive(owners []owner, p page, off int) bool {
	_, block := topicAt(p, off)
	for ord := range p.holders(off, block) {
		if owners[ord].live {
			return true
		}
	}
	return false
}

// topics is the part of the table that knows which nodes hold a topic. The locks of the routes'
// stripes guard it too.
type topics struct {
	stripes  [stripes]dir // by the hash of the topic; the directory's keys are the rows' own hashes
	holdings int          // pairs of topic and owner, including void ones
}

// hold makes ord a holder of a topic, or ends that. It may be repeated.
func (t *Table) hold(topic wire.Topic, ord uint32, on, room bool) OpResult {
	var buf topicBuf
	k := topicKey(t.HashKey, &buf, topic, int(ord/blockBits))
	n := topicStripe(t.HashKey, topic)
	d := &t.topics.stripes[n]
	word, bit := int(ord%blockBits/32), uint32(1)<<(ord%32)
	pl, found := d.find(k)
	held := found && pl.page().word(pl.off, word)&bit != 0
	change := 1
	switch {
	case held == on:
		return OpResult{Code: OpOK}
	case !on:
		change = -1
	case !room:
		return OpResult{Code: OpOverloaded}
	case !found:
		d.insert(&t.w, k, rowValue{})
		t.topicIndexes.note(n, k.ClientID, true)
		pl, _ = d.find(k)
	}
	p := pl.own(&t.w)
	p.setWord(pl.off, word, p.word(pl.off, word)^bit)
	t.topics.holdings += change
	t.owners.topics[ord] += change
	t.held.add(ord, topic.Tenant, change)
	if !slices.ContainsFunc(p[pl.off:][:4*blockWords], func(b byte) bool { return b != 0 }) {
		pl.remove(&t.w, k)
		t.topicIndexes.note(n, k.ClientID, false)
	}
	return OpResult{Code: OpOK}
}

// Holders appends to buf who holds a topic, see FSM.Holders.
func (t *Table) Holders(topic wire.Topic, buf []Holder) []Holder {
	return holders(t.HashKey, &t.topics.stripes[topicStripe(t.HashKey, topic)], t.owners.list, topic, buf)
}

func holders(hk wire.HashKey, d *dir, owners []owner, topic wire.Topic, buf []Holder) []Holder {
	if d.rows == 0 || topic.Name == "" || len(topic.Tenant) > wire.MaxTenant {
		return buf
	}
	start := len(buf)
	var keyBuf topicBuf
	for block := range (len(owners) + blockBits - 1) / blockBits {
		pl, found := d.find(topicKey(hk, &keyBuf, topic, block))
		if !found {
			continue
		}
		for ord := range pl.page().holders(pl.off, block) {
			if o := &owners[ord]; o.live {
				buf = append(buf, Holder{o.node, o.inc})
			}
		}
	}
	slices.SortFunc(buf[start:], func(a, b Holder) int { return cmp.Compare(a.Node, b.Node) })
	return buf
}

// Holders appends the holders of a topic to buf, by node id: the live incarnations that joined it
// and have not left it. A node appears at most once. Holders takes the read lock of one stripe, and
// allocates only if buf is too small.
func (f *FSM) Holders(topic wire.Topic, buf []Holder) []Holder {
	mu := &f.stripes[topicStripe(f.hashKey(), topic)].RWMutex
	mu.RLock()
	buf = f.table.Holders(topic, buf)
	mu.RUnlock()
	return buf
}

func (t *Table) withoutVoidHolders(d *dir, p page) (page, bool) {
	void := 0
	// The counts go first. An ordinal that becomes free that way is not reused before the next
	// NodeUp.
	for _, off := range p.rows {
		_, block := topicAt(p, off)
		for ord := range p.holders(off, block) {
			if !t.owners.list[ord].live {
				t.owners.dropVoidTopic(ord)
				void++
			}
		}
		if !anyLive(t.owners.list, p, off) {
			t.topicIndexes.note(t.sweep.stripe, p.client(off), false)
		}
	}
	if void == 0 {
		return p, false
	}
	t.topics.holdings -= void
	before := p.count()
	q := p.rebuilt(t.w.gen, 0, func(off int) bool { return anyLive(t.owners.list, p, off) })
	for _, off := range q.rows {
		_, block := topicAt(q, off)
		for ord := range q.holders(off, block) {
			if !t.owners.list[ord].live {
				word := int(ord % blockBits / 32)
				q.setWord(off, word, q.word(off, word)&^(1<<(ord%32)))
			}
		}
	}
	d.rows -= before - q.count()
	return q, true
}
