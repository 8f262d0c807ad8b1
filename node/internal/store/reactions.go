package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"imroute/mesh/wire"
)

// The Payload of a reaction's op is its key. The ID of its change is the number of users who have set
// that key then, so a device needs only the last change of each key.

// MaxReacted bounds State.Reacted, because one transaction deletes all attributes of a message. It is also the
// Seq of the refusal.
const MaxReacted = 1 << 16

// reactionKey returns the key of the attribute that says whether a user has set a key. which is attributeSet or
// attributeUnset.
func reactionKey(seq Seq, which byte, key, user string) []byte {
	return append(append(append(messageKey(seq, which), key...), 0), user...)
}

func (o *Op) reaction(which byte) []byte {
	return reactionKey(o.Seq, which, string(o.Payload), UserOf(o.From))
}

// reactorOf is the reverse of reactionKey. ok is false for the other attributes of messages.
func reactorOf(attributeKey []byte) (r Reactor, ok bool) {
	const head = 1 + 8 + 1
	if len(attributeKey) <= head || attributeKey[head-1] != attributeSet && attributeKey[head-1] != attributeUnset {
		return r, false
	}
	key, user, ok := bytes.Cut(attributeKey[head:], []byte{0})
	return Reactor{Seq(binary.BigEndian.Uint64(attributeKey[1:])), string(key), string(user)}, ok
}

// Reactor is a user who has reacted to a message.
type Reactor struct {
	Seq       Seq
	Key, User string
}

func checkReaction(o *Op) error { return wire.CheckReactionKey(string(o.Payload)) }

func (d *Txn[K]) needReaction(o *Op) {
	d.needState(o)
	d.needAttribute(d.conv, o.reaction(attributeSet))
	d.needAttribute(d.conv, o.reaction(attributeUnset))
}

func findKey(s *State, key []byte) (i int, found bool) {
	return slices.BinarySearchFunc(s.Reactions, string(key), func(r wire.Reaction, key string) int { return cmp.Compare(r.Key, key) })
}

// tally adds to the count of a key, and returns that count.
func tally(s *State, key []byte, more int) uint64 {
	i, found := findKey(s, key)
	if !found {
		s.Reactions = slices.Insert(s.Reactions, i, wire.Reaction{Key: string(key)})
	}
	count := int(s.Reactions[i].Count) + more
	if s.Reactions[i].Count = uint32(count); count == 0 {
		s.Reactions = slices.Delete(s.Reactions, i, i+1)
	}
	return uint64(count)
}

func (d *Txn[K]) react(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	_, known := findKey(&s, o.Payload)
	unset := d.attribute(d.conv, o.reaction(attributeUnset))
	switch {
	case message == nil:
		return Answer{Code: wire.Gone}
	case d.attribute(d.conv, o.reaction(attributeSet)) != nil, overtaken(o, unset):
		return Answer{Code: wire.OK, Seq: o.Seq}
	case blocked(o, message):
		return Answer{Code: wire.Forbidden}
	case len(s.Reactions) == wire.MaxReactionKeys && !known:
		return Answer{Code: wire.Refused}
	case unset == nil && s.Reacted >= MaxReacted:
		return Answer{Code: wire.Refused, Seq: MaxReacted}
	case !d.take(o.Tenant, MessageBytes):
		return d.overQuota(o.Tenant)
	}
	if unset == nil {
		s.Reacted++
	}
	d.dropAttribute(d.conv, o.reaction(attributeUnset))
	return d.countReaction(*o, message, &s, 1, Attribute{Key: o.reaction(attributeSet), Size: MessageBytes})
}

// unreact leaves an attribute, which owns its change. That counts as the reaction did, or a user could fill the
// store with ever new keys.
func (d *Txn[K]) unreact(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	switch {
	case message == nil:
		return Answer{Code: wire.Gone}
	case d.attribute(d.conv, o.reaction(attributeSet)) == nil, overtaken(o, d.attribute(d.conv, o.reaction(attributeSet))):
		return Answer{Code: wire.OK, Seq: o.Seq}
	}
	d.dropAttribute(d.conv, o.reaction(attributeSet))
	return d.countReaction(*o, message, &s, -1, Attribute{Key: o.reaction(attributeUnset), Size: MessageBytes})
}

// retract deletes what is known of a reaction. Devices learn the count from an Unreact by Nobody.
func (d *Txn[K]) retract(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	set, unset := d.attribute(d.conv, o.reaction(attributeSet)) != nil, d.attribute(d.conv, o.reaction(attributeUnset)) != nil
	d.dropAttribute(d.conv, o.reaction(attributeSet))
	d.dropAttribute(d.conv, o.reaction(attributeUnset))
	if message == nil || !set && !unset {
		return Answer{Code: wire.OK}
	}
	change, more := *o, 0
	if change.Kind, change.From = Unreact, Nobody; set {
		more = -1
	}
	return d.countReaction(change, message, &s, more, Attribute{Key: change.reaction(attributeUnset)})
}

func (d *Txn[K]) countReaction(o Op, message *Change, s *State, more int, owner Attribute) Answer {
	owner.Value = takeOrigin(&o)
	o.ID = tally(s, o.Payload, more)
	c := d.revise(o, message, s, owner)
	d.putState(o.Seq, s)
	return Answer{wire.OK, o.Seq, c.At}
}

// ReactionOf returns the key of a React or Unreact, and its count after that change.
func ReactionOf(c *Change) (key string, count uint32) { return string(c.Payload), uint32(c.ID) }

func fillReact(f *wire.Frame, c *Change) {
	fillRevision(f, c, wire.TypeReact)
	f.Key, f.Count = ReactionOf(c)
}

func fillUnreact(f *wire.Frame, c *Change) {
	fillRevision(f, c, wire.TypeUnreact)
	f.Key, f.Count = ReactionOf(c)
}

// Asking answers a query with a reply that is current.
type Asking func(Query) (Reply, error)

// ReactorsQuery asks who has reacted to message Seq, in the order of keys and then of users. It is made
// of other queries.
type ReactorsQuery struct {
	Namespace Namespace // its User must be able to read the message
	Seq       Seq
	Key       string  // empty: all keys
	After     Reactor // the last one of the page before, or zero
	Limit     int
}

// Ask returns the page. found is false if the user has no such message.
func (q ReactorsQuery) Ask(ask Asking) (page []Reactor, found bool, err error) {
	in := q.Namespace
	r, err := ask(PageQuery{Tenant: in.Tenant, User: in.User, With: in.With, Forward: true, After: q.Seq - 1, Limit: 1})
	if err != nil || len(r.Changes) == 0 || r.Changes[0].Seq != q.Seq {
		return nil, false, err
	}
	if r.Changes[0].State == nil { // it has no reactions
		return nil, true, nil
	}
	keys := Under(messageKey(q.Seq, attributeSet))
	if q.Key != "" {
		keys = Under(reactionKey(q.Seq, attributeSet, q.Key, ""))
	}
	if next := Only(reactionKey(q.Seq, attributeSet, q.After.Key, q.After.User)).To; bytes.Compare(next, keys.From) > 0 {
		keys.From = next
	}
	if r, err = ask(AttributesQuery{Ranges: []AttributeRange{{Namespace: in, Keys: keys, Most: max(bounded(q.Limit), 1)}}}); err != nil {
		return nil, false, err
	}
	for _, n := range r.Attributes[0] {
		reactor, _ := reactorOf(n.Key)
		page = append(page, reactor)
	}
	return page, true, nil
}

// Retractions calls do with the ops that delete a user's reactions in some groups. No index leads to them, so it
// looks at all attributes of the groups' messages.
func Retractions(ask Asking, groups []Namespace, do func(...Op) error) error {
	const rangesAtOnce, keysAtOnce = 250, 4 * MaxPage
	var open []AttributeRange
	for _, in := range groups {
		open = append(open, AttributeRange{Namespace: in, Keys: Under([]byte{attributeMessages})})
	}
	for len(open) > 0 {
		var l lookups
		var ops []Op
		n := min(len(open), rangesAtOnce)
		for _, r := range open[:n] {
			r.Most = min(keysAtOnce/n, MaxPage)
			l.addRange(r, func(found []Attribute) {
				ops = append(ops, retractionsIn(r.Namespace, found)...)
				if len(found) == r.Most {
					r.Keys.From = Only(found[r.Most-1].Key).To
					open = append(open, r)
				}
			})
		}
		open, l.onlyKeys = open[n:], true
		if err := l.ask(ask); err != nil {
			return err
		}
		if err := do(ops...); err != nil {
			return err
		}
	}
	return nil
}

func retractionsIn(in Namespace, attributes []Attribute) (ops []Op) {
	for _, n := range attributes {
		if reactor, is := reactorOf(n.Key); is && reactor.User == in.User {
			ops = append(ops, Op{Kind: Retract, Tenant: in.Tenant, From: in.User, To: in.With, Seq: reactor.Seq, Payload: []byte(reactor.Key)})
		}
	}
	return ops
}
