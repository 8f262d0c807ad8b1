package raftfsm

import (
	"maps"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// View is the table as it was at Index. Both share pages: after a Grab, the table copies each page
// before the first change. Any goroutine may call any method.
type View struct {
	Index uint64

	meta    meta
	members []member // by id
	removed []removedNode
	tokens  []Token  // by id
	keys    []APIKey // by id
	bans    bans
	blocks  blocks
	groups  *GroupRules
	stamps  stampLogs
	former  []FormerKey
	owners  []owner
	counts  []int // rows by owner
	rows    int   // without void rows
	stripes [stripes]stripe
	topics  [stripes]dir
	holds   int // pairs of a topic and a live holder

	routeNames, topicNames [stripes]*nameSet // see GrabRoutes and GrabTopics; nil: the stripe has no index
}

type removedNode struct {
	ID    wire.NodeID `cbor:"1,keyasint"`
	Index uint64      `cbor:"2,keyasint"`
}

// Grab returns the table as it is. index is the entry that was applied last. The cost does not
// depend on the number of routes: directories are copied when they change.
func (t *Table) Grab(index uint64) *View {
	v := &View{
		Index: index, meta: t.meta, rows: t.rows - t.owners.void,
		owners: slices.Clone(t.owners.list), counts: slices.Clone(t.owners.rows), tokens: byKey(t.tokens), keys: byKey(t.keys), bans: t.bans,
		blocks: t.blocks, groups: t.groups, stamps: maps.Clone(t.stamps), former: t.formerKeys,
	}
	for _, m := range byKey(t.nodes) {
		v.members = append(v.members, *m)
	}
	for _, id := range slices.Sorted(maps.Keys(t.removed)) {
		v.removed = append(v.removed, removedNode{id, t.removed[id]})
	}
	for i := range t.stripes {
		v.stripes[i] = t.stripes[i].clone()
		v.topics[i] = t.topics.stripes[i]
	}
	v.holds = t.topics.holdings - t.owners.voidTopics
	t.w.gen++
	return v
}

// CountByNode is the number of live routes of each node that has any.
func (v *View) CountByNode() map[wire.NodeID]int {
	m := make(map[wire.NodeID]int)
	for i, o := range v.owners {
		if o.live && v.counts[i] > 0 {
			m[o.node] += v.counts[i]
		}
	}
	return m
}

func (v *View) Nodes() []Node {
	list := make([]Node, len(v.members))
	for i := range v.members {
		list[i] = v.members[i].Node
	}
	return list
}

// Hash is the same for all members that have applied the same log, however their rows are arranged.
// It reads the whole table.
func (v *View) Hash() uint64 {
	var sum uint64
	for i := range v.stripes {
		for p, off := range rowsOf(v.stripes[i].each) {
			o := v.owners[p.owner(off)]
			if !o.live {
				continue
			}
			row, c := p.value(off), p.client(off)
			d := newDigest()
			d.text(c.Tenant)
			d.text(c.ID)
			d.number(uint64(o.node))
			d.number(uint64(o.inc))
			d.number(row.session.Instance)
			d.number(row.session.Attempt)
			d.number(uint64(row.epoch))
			sum += d.sum()
		}
	}
	d := newDigest()
	d.number(sum)
	d.number(uint64(v.rows))
	add := func(x any) {
		b, err := wire.Marshal(x)
		if err != nil {
			panic("raftfsm: cannot encode own state: " + err.Error())
		}
		d.text(string(b))
	}
	add(v.meta)
	for i := range v.members {
		add(v.members[i].Node)
		add(v.members[i].batch)
	}
	add(v.tokens)
	add(v.removed)
	if len(v.keys) > 0 { // keeps the hash of older versions as long as there are no keys
		add(v.keys)
	}
	if len(v.bans) > 0 {
		add(v.bans)
	}
	for part := range slices.Chunk(v.former, listChunk) {
		add(part)
	}
	for part := range SplitBlockLists(v.BlockLists()) {
		add(part)
	}
	for part := range SplitGroupRules(v.groups.All()) {
		add(part)
	}
	for part := range v.stamps.parts() {
		add(part)
	}
	if v.holds > 0 { // likewise for topics
		d.number(v.topicsHash())
		d.number(uint64(v.holds))
	}
	return d.sum()
}

// route returns a Route that shares no memory with the page.
func route(p page, off int, o owner) Route {
	r := sharedRoute(p, off, o)
	r.Client = wire.ClientID{Tenant: strings.Clone(r.Client.Tenant), ID: strings.Clone(r.Client.ID)}
	return r
}

func sharedRoute(p page, off int, o owner) Route { return o.route(p.client(off), p.value(off)) }
