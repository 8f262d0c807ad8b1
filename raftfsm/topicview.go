package raftfsm

import (
	"cmp"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// TopicInfo is a topic with its holders, by node id. There is at least one.
type TopicInfo struct {
	Topic   wire.Topic
	Holders []Holder
}

// Topics lists the live topics of a tenant, by name and then kind; kind 0 means all kinds. It
// returns at most limit topics whose names come after the given one. To continue, pass the last
// name. With kind 0, the result may have one topic more, so that it never ends between two kinds of
// one name. The view should come from GrabTopics.
func (v *View) Topics(tenant string, kind wire.TopicKind, after string, limit int) []TopicInfo {
	if limit <= 0 {
		return nil
	}
	search := topicSearch{v: v, tenant: tenant, kind: kind, after: after, limit: limit}
	names := search.run()
	list := make([]TopicInfo, len(names))
	for i, t := range names {
		t = wire.Topic{Tenant: tenant, Kind: t.Kind, Name: strings.Clone(t.Name)}
		list[i] = TopicInfo{t, v.Holders(t, nil)}
	}
	return list
}

// topicSearch collects one page of View.Topics from all stripes.
type topicSearch struct {
	v      *View
	tenant string
	kind   wire.TopicKind
	after  string
	limit  int

	found   []wire.Topic // they share memory with the pages
	bound   string       // no later name is on the page; empty: unknown
	visited int          // rows
}

func (s *topicSearch) run() []wire.Topic {
	for n, names := range s.v.topicNames {
		if names == nil {
			for p, off := range rowsOf(s.v.topics[n].each) {
				s.visit(p, off)
			}
			continue
		}
		for kind := wire.TopicGroup; knownKind(kind); kind++ {
			for block := 0; (s.kind == 0 || kind == s.kind) && block*blockBits < len(s.v.owners); block++ {
				s.visitIndex(n, kind, block)
			}
		}
	}
	s.cut()
	return s.found
}

// visitIndex visits rows of stripe n in the order of their names, as far as they can be on the page.
func (s *topicSearch) visitIndex(n int, kind wire.TopicKind, block int) {
	var buf topicBuf
	hk := s.v.meta.HashKey
	within := topicKey(hk, &buf, wire.Topic{Tenant: s.tenant, Kind: kind}, block).Tenant
	for c := range idsBetween(s.v.topicNames[n], within, s.after, afterAllIDs) {
		if s.bound != "" && c.ID > s.bound {
			return
		}
		h := hk.ID(c)
		pl, _ := s.v.topics[n].find(key{h, h, c}) // the index has exactly the view's rows
		s.visit(pl.page(), pl.off)
	}
}

func (s *topicSearch) visit(p page, off int) {
	s.visited++
	t, _ := topicAt(p, off)
	if t.Tenant != s.tenant || s.kind != 0 && t.Kind != s.kind || t.Name <= s.after || s.bound != "" && t.Name > s.bound || !anyLive(s.v.owners, p, off) {
		return
	}
	if s.found = append(s.found, t); len(s.found) >= 2*s.limit+64 {
		s.cut()
	}
}

// cut keeps only the topics that may still be on the page.
func (s *topicSearch) cut() {
	slices.SortFunc(s.found, compareTopics)
	s.found = slices.Compact(s.found) // a topic has one row for each block of owners
	if len(s.found) <= s.limit {
		return
	}
	n := s.limit
	if s.found[n].Name == s.found[n-1].Name {
		n++
	}
	s.found, s.bound = s.found[:n], s.found[n-1].Name
}

// LiveTopics yields the live topics of all tenants, in no order and some repeatedly. Their names share memory with
// the view.
func (v *View) LiveTopics(yield func(wire.Topic) bool) {
	for i := range v.topics {
		for p, off := range rowsOf(v.topics[i].each) {
			if t, _ := topicAt(p, off); anyLive(v.owners, p, off) && !yield(t) {
				return
			}
		}
	}
}

func compareTopics(a, b wire.Topic) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Tenant, b.Tenant))
}

// Holders is FSM.Holders of a view.
func (v *View) Holders(topic wire.Topic, buf []Holder) []Holder {
	return holders(v.meta.HashKey, &v.topics[topicStripe(v.meta.HashKey, topic)], v.owners, topic, buf)
}

func (v *View) topicsHash() uint64 {
	var sum uint64
	for i := range v.topics {
		for p, off := range rowsOf(v.topics[i].each) {
			t, block := topicAt(p, off)
			for ord := range p.holders(off, block) {
				o := v.owners[ord]
				if !o.live {
					continue
				}
				d := newDigest()
				d.number(uint64(t.Kind))
				d.text(t.Tenant)
				d.text(t.Name)
				d.number(uint64(o.node))
				d.number(uint64(o.inc))
				sum += d.sum()
			}
		}
	}
	return sum
}
