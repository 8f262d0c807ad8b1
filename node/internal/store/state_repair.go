package store

import (
	"slices"

	"imroute/mesh/wire"
)

// An operator reads and replaces a state by the version in its row. The version that holders use would not serve: each load
// changes it, and an id whose job keeps failing is loaded again and again.

// NoState is the version of a state without a value.
const NoState = ^uint64(0)

// ReadSavedState returns the value of an id, and its version for a Replacement.
func ReadSavedState(ask Asking, id wire.ClientID) (value []byte, version uint64, _ error) {
	rows, err := ReadNamedIDRows(ask, IDRowName{id, stateKey})
	if err != nil {
		return nil, 0, err
	}
	if s := idStateOf(rows[0]); s != nil && len(s.Value) > 0 {
		return s.Value, s.Version, nil
	}
	return nil, NoState, nil
}

// Replacement is an operator's change of a state. The id's holder can save nothing after it. Its answer is VersionMismatch if the
// condition does not hold.
type Replacement struct {
	Value     []byte // empty: the id has no state afterwards
	IfVersion uint64 // 0: any
	Next      uint64 // the new version
	Replaces  int    // see Saving
}

// Op returns the op for an id.
func (r Replacement) Op(id wire.ClientID) Op {
	o := OpOfID(ReplaceState, id)
	o.Payload, o.IfVersion, o.ID, o.Seq = r.Value, At(r.IfVersion), r.Next, Seq(r.Replaces)
	return o
}

// stateOfID is the target of a Replacement. The devices of a user share a conversation, and each has its own state.
func stateOfID(o *Op) []string { return []string{"state of " + o.From} }

// replaceIDState keeps the rest of the state's head, so that the messages which the id has committed do not run again.
func (d *Txn[K]) replaceIDState(o *Op) Answer {
	s, size, version := idStateOf(d.idRow(o.From, stateKey)), d.idStateSize(o.From), NoState
	if s == nil {
		s = &IDState{}
	} else if size > 0 {
		version = s.Version
	}
	switch growth := len(o.Payload) - size; {
	case s.Version == o.ID:
		return Answer{Code: wire.OK}
	case o.IfVersion != 0 && uint64(o.IfVersion) != version:
		return Answer{Code: wire.VersionMismatch}
	case growth > 0 && !d.take(o.Tenant, growth):
		return d.overQuota(o.Tenant)
	}
	s.Version, s.Value = o.ID, o.Payload
	d.putIDState(o.From, s)
	d.putFence(o.From, keyWith("", s.Version, s.Version), len(s.Value) > 0)
	return Answer{Code: wire.OK}
}

// Remains describes what the store has for an id.
type Remains struct {
	HasWork    bool // a schedule, or a job that waits, fails or is set aside
	WasLoaded  bool // the state has a row, so a holder may be able to save
	StateBytes int
}

// ReadRemains reads all of it at one moment. It needs Totals.HasIndexes.
func ReadRemains(ask Asking, id wire.ClientID) (left Remains, _ error) {
	q := AttributesQuery{OnlyKeys: true, Ranges: []AttributeRange{IDRowName{id, stateKey}.attributeRange()}}
	for _, keys := range append(IDs{ID: id}.in(indexOfSchedules), JobsOf(id), SetAsideOf(id), FailingOf(id)) {
		q.Ranges = append(q.Ranges, AttributeRange{Keys: keys, Most: 1})
	}
	found, err := askRanges(ask, q)
	if err != nil {
		return left, err
	}
	left.HasWork = slices.ContainsFunc(found[1:], func(entries []Attribute) bool { return len(entries) > 0 })
	if left.WasLoaded = len(found[0]) > 0; left.WasLoaded {
		left.StateBytes = valueSize(&found[0][0])
	}
	return left, nil
}
