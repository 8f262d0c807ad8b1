package store

import "bytes"

// Release 0.10.0 stored states without their names, so they are in no index, and only a scan can find out how many there are. A
// store makes that scan once. It counts all states, and reads the totals as they are at the same moment. The difference stays true
// however late it is stored, because the totals follow each change since then.

// Census is the result of that scan.
type Census struct {
	States int64  // the attributes that have the key of a state, and are larger than EmptyStateSize
	Totals []byte // the value of the attribute TotalsKey in the store's namespace
}

// The key of a state's attribute is StateKeyStart, a device or nothing, and StateKeyEnd. A device has no zero byte.
const (
	StateKeyStart = string(attributeIDRows)
	StateKeyEnd   = "\x00s"
)

// EmptyStateSize is the Attribute.Size of a state without a value.
const EmptyStateSize = MessageBytes + len("s") + stateHeadBytes

// TotalsKey returns the key of the totals.
func TotalsKey() []byte { return totalsKey }

// NextStateKey returns a key that no state of the same namespace precedes, among those from key on. That is key itself exactly if
// it is the key of a state. It returns nil if no state can follow.
func NextStateKey(key []byte) []byte {
	if len(key) == 0 || key[0] < attributeIDRows {
		return []byte(StateKeyStart + StateKeyEnd)
	}
	if key[0] > attributeIDRows {
		return nil
	}
	id, _, _ := bytes.Cut(key, []byte{0})
	if state := string(id) + StateKeyEnd; string(key) <= state {
		return []byte(state)
	}
	return []byte(string(id) + "\x01")
}

// NeedsCensus reports whether the totals are ready for a census, and have had none. t may be nil.
func (t *Totals) NeedsCensus() bool { return t.HasIndexes() && !t.HasCensus }

// Op returns the op that completes Totals.Unnamed. The totals must have needed a census before the scan began.
func (c Census) Op() Op {
	t := decoded[Totals](c.Totals)
	step := countStep{Action: takeCensus, Unnamed: c.States - t.Unnamed}
	for _, k := range t.Kinds {
		step.Unnamed -= k.States
	}
	return step.op(0)
}
