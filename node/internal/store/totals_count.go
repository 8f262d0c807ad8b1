package store

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// A new prefix may have rows already: from release 0.10.0, from a shorter kind, or from the moment before the writer learned of
// the kind. Ops of kind Count move them into its totals, in the order of their index entries and a few at a time. Other ops go
// on meanwhile, and Totals.awaitsCount tells them on which side a row is. One prefix is counted at a time.

// counting is how far a prefix has been counted.
type counting struct {
	Prefix string `cbor:"1,keyasint,omitempty"`
	Next   []byte `cbor:"2,keyasint"` // the index entries from this key on are still to come
}

// countStep is the payload of a Count. A step that has taken effect changes nothing when it is repeated.
type countStep struct {
	Action countAction `cbor:"1,keyasint"`
	Prefix string      `cbor:"2,keyasint,omitempty"`

	// A continueCount counts the entries in Keys. Rows has those that the writer has seen there, if they have a measure.
	Keys Keys     `cbor:"3,keyasint,omitzero"`
	Rows [][]byte `cbor:"4,keyasint,omitempty"`

	Unnamed int64 `cbor:"5,keyasint,omitempty"` // what a takeCensus adds to Totals.Unnamed
}

type countAction uint8

const (
	beginCount countAction = iota + 1
	continueCount
	dropPrefix
	takeCensus
)

// afterAllEntries ends the Keys of a prefix's last step.
var afterAllEntries = []byte{0xff}

// op takes the size of the rows: see Touched.
func (s *countStep) op(size int) Op {
	o := OpOfID(Count, wire.ClientID{ID: handover.StoredSender})
	o.Payload, o.Seq = encoded(s), Seq(size)
	return o
}

// talliedRanges returns the parts of the indexes that may have entries of a prefix within some keys, in their order.
func talliedRanges(prefix string, within Keys) (ranges []Keys) {
	of := func(index byte) Keys {
		if prefix == "" {
			return Under([]byte{index})
		}
		return indexWithPrefix(index, wire.ClientID{ID: prefix})
	}
	schedules := of(indexOfSchedules)
	if prefix == "" { // this count comes first, and builds the index S
		schedules = AllScheduled()
	}
	for _, keys := range []Keys{of(indexOfSetAside), of(indexOfStates), of(indexOfJobs), schedules, of(indexOfFailing)} {
		keys.From = slices.MaxFunc([][]byte{keys.From, within.From}, bytes.Compare)
		keys.To = slices.MinFunc([][]byte{keys.To, within.To}, bytes.Compare)
		if bytes.Compare(keys.From, keys.To) < 0 {
			ranges = append(ranges, keys)
		}
	}
	return ranges
}

// measuredRow returns the row that has the measure of an entry. ok is false if it has none.
func measuredRow(e IndexEntry) (_ IDRowName, ok bool) {
	if e.Index[0] == indexOfStates {
		return IDRowName{e.ID, stateKey}, true
	}
	return e.IDRowName, e.Index[0] == indexOfJobs
}

func (d *Txn[K]) needCount(o *Op) {
	d.needTotals()
	step := decoded[countStep](o.Payload)
	for _, keys := range talliedRanges(step.Prefix, step.Keys) {
		d.needAttributes(*new(K), keys)
	}
	for _, key := range step.Rows {
		name, _ := measuredRow(indexEntryOf(key))
		d.tenant = name.ID.Tenant
		d.needIDRow(name.ID.ID, name.Key)
	}
}

func (d *Txn[K]) applyCount(o *Op) Answer {
	step := decoded[countStep](o.Payload)
	if !d.hasTotals() && step.Action == beginCount && step.Prefix == "" {
		d.setTotals(new(Totals))
	}
	t := d.changeTotals()
	if t == nil {
		return Answer{Code: wire.OK}
	}
	switch i, known := t.search(step.Prefix); {
	case t.Counting != nil:
		if step.Action == continueCount && step.Prefix == t.Counting.Prefix && bytes.Equal(step.Keys.From, t.Counting.Next) {
			d.countEntries(t, step)
		}
	case step.Action == beginCount && !known:
		t.Kinds = slices.Insert(t.Kinds, i, KindTotals{Prefix: step.Prefix})
		t.Counting = &counting{step.Prefix, []byte{0}}
	case step.Action == dropPrefix && known && step.Prefix != "":
		dropped := t.Kinds[i]
		t.Kinds = slices.Delete(t.Kinds, i, i+1)
		d.mergeTotals(t.kindOf(wire.ClientID{ID: step.Prefix}, false), &dropped)
	case step.Action == takeCensus && !t.HasCensus:
		t.Unnamed, t.HasCensus = t.Unnamed+step.Unnamed, true
	}
	return Answer{Code: wire.OK}
}

func (d *Txn[K]) mergeTotals(k, other *KindTotals) {
	k.States += other.States
	k.StateBytes += other.StateBytes
	k.Failing += other.Failing
	k.SetAside += other.SetAside
	k.Schedules += other.Schedules
	for _, span := range other.Jobs {
		k.Jobs.add(span, d.Time)
	}
}

// leaveMeasure writes the measure of a row that awaits its count into the row's index entry. A step can read only the rows that
// the writer has named, and this one may be newer.
func (d *Txn[K]) leaveMeasure(r *talliedRow) {
	d.putAttribute(*new(K), Attribute{Key: r.entry(), Value: keyWith("", uint64(r.measure))})
}

func (d *Txn[K]) countEntries(t *Totals, step *countStep) {
	for _, keys := range talliedRanges(step.Prefix, step.Keys) {
		for _, n := range d.attributes(*new(K), keys) {
			switch e := indexEntryOf(n.Key); {
			case e.Index[0] == indexOfSchedules:
				d.countRow(t, &talliedRow{IDRowName: e.IDRowName, index: e.Index})
			case hasIDPrefix(e.ID, step.Prefix) && isTallied(e.IDRowName, e.Index):
				_, named := slices.BinarySearchFunc(step.Rows, n.Key, bytes.Compare)
				d.countRow(t, d.rowOfEntry(e, n.Value, named))
			}
		}
	}
	if t.Counting.Next = step.Keys.To; bytes.Equal(step.Keys.To, afterAllEntries) {
		t.Counting = nil
	}
}

// rowOfEntry takes the measure from the row if the step has named that, and otherwise from the entry's value.
func (d *Txn[K]) rowOfEntry(e IndexEntry, value []byte, named bool) *talliedRow {
	d.tenant = e.ID.Tenant
	switch {
	case named && e.Index[0] == indexOfJobs:
		return d.tallied(e.IDRowName, d.idRow(e.ID.ID, e.Key))
	case named, len(value) == 0:
		return d.tallied(e.IDRowName, &IDRow{Index: e.Index})
	}
	return &talliedRow{e.IDRowName, e.Index, int64(binary.BigEndian.Uint64(value))}
}

func (d *Txn[K]) countRow(t *Totals, r *talliedRow) {
	former, next := t.kindOf(r.ID, true), t.kindOf(r.ID, false)
	if former == nil { // the row may be older than the totals
		d.putSecondEntry(r)
	}
	if former != next {
		former.add(r, -1, d.Time)
		next.add(r, 1, d.Time)
	}
}

// NextCount returns the next op that brings the totals closer to having exactly some prefixes, and the empty one. ok is false if
// they have. The op must have its answer before the next call.
func NextCount(ask Asking, prefixes []string) (_ Op, ok bool, _ error) {
	t, err := ReadTotals(ask)
	switch {
	case err != nil:
		return Op{}, false, err
	case t == nil:
		return (&countStep{Action: beginCount}).op(0), true, nil
	case t.Counting != nil:
		op, err := t.Counting.nextStep(ask)
		return op, err == nil, err
	}
	for _, k := range t.Kinds[1:] {
		if !slices.Contains(prefixes, k.Prefix) {
			return (&countStep{Action: dropPrefix, Prefix: k.Prefix}).op(0), true, nil
		}
	}
	for _, prefix := range prefixes {
		if _, known := t.search(prefix); !known {
			return (&countStep{Action: beginCount, Prefix: prefix}).op(0), true, nil
		}
	}
	return Op{}, false, nil
}

func (c *counting) nextStep(ask Asking) (Op, error) {
	step := &countStep{Action: continueCount, Prefix: c.Prefix, Keys: Keys{c.Next, afterAllEntries}}
	var entries []IndexEntry
	for _, keys := range talliedRanges(c.Prefix, step.Keys) {
		more, err := ReadIndex(ask, keys, IndexStep+1-len(entries))
		if err != nil {
			return Op{}, err
		}
		if entries = append(entries, more...); len(entries) > IndexStep {
			entries, step.Keys.To = entries[:IndexStep], entries[IndexStep].Position
			break
		}
	}
	var names []IDRowName
	for _, e := range entries {
		if name, ok := measuredRow(e); ok {
			names, step.Rows = append(names, name), append(step.Rows, e.Position)
		}
	}
	rows, err := readIDRowSizes(ask, names)
	size := 0
	for i, n := range rows {
		if size >= MaxTouched/2 {
			step.Rows, step.Keys.To = step.Rows[:i], step.Rows[i]
			break
		}
		if n != nil {
			size += n.Size
		}
	}
	return step.op(size), err
}

// CountAll appends the ops of NextCount until there are none.
func CountAll(ctx context.Context, w Writing, ask Asking, prefixes func() []string) error {
	for ctx.Err() == nil {
		op, ok, err := NextCount(ask, prefixes())
		if !ok {
			return err
		}
		if err := AppendAndWait(w, op); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}
