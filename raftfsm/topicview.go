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
// one name. Topics reads the whole table: use it for operators, not for messages.
func (v *View) Topics(tenant string, kind wire.TopicKind, after string, limit int) []TopicInfo {
	if limit <= 0 {
		return nil
	}
	// names are the topics found so far. They share memory with the pages. cut keeps only the first
	// limit of them.
	var names []wire.Topic
	most := 2*limit + 64
	bound := ""
	cut := func() {
		slices.SortFunc(names, compareTopics)
		names = slices.Compact(names) // a topic has one row for each block of owners
		if len(names) <= limit {
			return
		}
		n := limit
		if names[n].Name == names[n-1].Name {
			n++
		}
		names, bound = names[:n], names[n-1].Name
	}
	for i := range v.topics {
		for p, off := range rowsOf(v.topics[i].each) {
			t, _ := topicAt(p, off)
			if t.Tenant != tenant || kind != 0 && t.Kind != kind || t.Name <= after || bound != "" && t.Name > bound || !anyLive(v.owners, p, off) {
				continue
			}
			if names = append(names, t); len(names) >= most {
				cut()
			}
		}
	}
	cut()
	list := make([]TopicInfo, len(names))
	for i, t := range names {
		t = wire.Topic{Tenant: tenant, Kind: t.Kind, Name: strings.Clone(t.Name)}
		list[i] = TopicInfo{t, v.Holders(t, nil)}
	}
	return list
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
