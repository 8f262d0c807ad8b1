package store

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
)

// An operator wants to know how many states, jobs and schedules each kind has, and no scan may be needed for that. So one
// attribute of the store's namespace has running totals. The rules change them in memory, and a batch writes them once.
//
// The store does not know the kinds. The writer gives it their prefixes, and has it count what a new one has already:
// see totals_count.go. The empty prefix comes first, and stands for the ids of no kind and for all other tenants.
//
// Invariant: each entry of the indexes F, N, Q, T d and Y is in the totals of the longest prefix of its id that has counted it.
//
// The attribute belongs to Format11. While it is missing, the rules neither count nor write the indexes L and S, so the
// rows stay as release 0.10.0 writes them.
var totalsKey = []byte{'Z'}

// Totals is the value of that attribute.
type Totals struct {
	Kinds    []KindTotals `cbor:"1,keyasint"` // sorted by prefix
	Counting *counting    `cbor:"2,keyasint,omitempty"`
	// Unnamed is the number of states that are in no index: see id_fence.go. It is meaningless before HasCensus.
	Unnamed   int64 `cbor:"3,keyasint,omitempty"`
	HasCensus bool  `cbor:"4,keyasint,omitempty"`
}

// KindTotals describes the ids that have a prefix, and no longer one.
type KindTotals struct {
	Prefix     string   `cbor:"1,keyasint,omitempty"`
	States     int64    `cbor:"2,keyasint,omitempty"`
	StateBytes int64    `cbor:"3,keyasint,omitempty"`
	Jobs       jobTimes `cbor:"4,keyasint,omitempty"`
	Failing    int64    `cbor:"5,keyasint,omitempty"` // ids
	SetAside   int64    `cbor:"6,keyasint,omitempty"`
	Schedules  int64    `cbor:"7,keyasint,omitempty"`
}

// Waiting returns the number of jobs in queues, and a time that none of them is older than. That is zero without jobs.
func (k *KindTotals) Waiting() (jobs int64, since time.Time) {
	for _, span := range k.Jobs {
		jobs += span.Count
	}
	if jobs > 0 {
		since = time.Unix(k.Jobs[0].First, 0)
	}
	return jobs, since
}

// ReadTotals returns nil if the store has none yet.
func ReadTotals(ask Asking) (*Totals, error) {
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{{Keys: Only(totalsKey)}}})
	if err != nil || len(found[0]) == 0 {
		return nil, err
	}
	return decoded[Totals](found[0][0].Value), nil
}

// Of returns the totals of a prefix. Unless they are complete, they lack some of what was stored earlier. t may be nil.
func (t *Totals) Of(prefix string) (_ KindTotals, complete bool) {
	if t == nil {
		return KindTotals{}, false
	}
	i, found := t.search(prefix)
	if !found {
		return KindTotals{}, false
	}
	return t.Kinds[i], t.Counting == nil || t.Counting.Prefix != prefix
}

// HasIndexes reports whether the indexes L and S are complete. t may be nil.
func (t *Totals) HasIndexes() bool {
	_, complete := t.Of("")
	return complete
}

func (t *Totals) search(prefix string) (int, bool) {
	return slices.BinarySearchFunc(t.Kinds, prefix, func(k KindTotals, prefix string) int { return strings.Compare(k.Prefix, prefix) })
}

func hasIDPrefix(id wire.ClientID, prefix string) bool {
	return prefix == "" || id.Tenant == "" && strings.HasPrefix(id.ID, prefix)
}

// talliedRow is a row with an entry in one of the indexes that the totals follow.
type talliedRow struct {
	IDRowName

	index []byte
	// measure is the size of a state, or the second in which a job was stored.
	measure int64
}

func (r *talliedRow) entry() []byte { return indexKey(r.index, r.IDRowName) }

// isTallied leaves out the schedules for groups, which only have their rows under an id.
func isTallied(name IDRowName, index []byte) bool {
	if len(index) == 1 {
		return slices.Contains([]byte{indexOfSetAside, indexOfStates, indexOfJobs, indexOfFailing}, index[0])
	}
	if !bytes.HasPrefix(index, []byte(indexDue)) {
		return false
	}
	_, to := name.parties()
	return to.Kind != wire.ToGroup
}

// awaitsCount reports whether the count in progress has yet to reach a row.
func (t *Totals) awaitsCount(r *talliedRow) bool {
	if t.Counting == nil || !hasIDPrefix(r.ID, t.Counting.Prefix) {
		return false
	}
	entry := r.entry()
	if r.isSchedule() && t.Counting.Prefix != "" { // see talliedRanges
		entry = r.secondEntry()
	}
	return bytes.Compare(entry, t.Counting.Next) >= 0
}

// kindOf returns the totals of the longest prefix of an id, or nil. With uncounted, it passes over the count in progress.
func (t *Totals) kindOf(id wire.ClientID, uncounted bool) *KindTotals {
	for i := range slices.Backward(t.Kinds) {
		if k := &t.Kinds[i]; hasIDPrefix(id, k.Prefix) && (!uncounted || k.Prefix != t.Counting.Prefix) {
			return k
		}
	}
	return nil
}

// add counts a row, or with a sign of -1 takes it out. k may be nil.
func (k *KindTotals) add(r *talliedRow, sign int64, now time.Time) {
	if k == nil {
		return
	}
	switch r.index[0] {
	case indexOfStates:
		k.States += sign
		k.StateBytes += sign * r.measure
	case indexOfJobs:
		if sign > 0 {
			k.Jobs.add(jobSpan{First: r.measure, Last: r.measure, Count: 1}, now)
		} else {
			k.Jobs.remove(r.measure)
		}
	case indexOfFailing:
		k.Failing += sign
	case indexOfSetAside:
		k.SetAside += sign
	default:
		k.Schedules += sign
	}
}

// totalsCache is the part of a Txn that has the totals.
type totalsCache struct {
	needsTotals bool
	totals      *Totals // nil until a rule changes them
}

// needTotals belongs to each op that may add or delete a tallied row, or resize a state.
func (d *Txn[K]) needTotals() {
	if !d.needsTotals {
		d.needsTotals = true
		d.needAttribute(*new(K), totalsKey)
	}
}

func (d *Txn[K]) hasTotals() bool { return d.heldAttribute(*new(K), totalsKey) != nil }

// changeTotals returns the totals for a rule to change, or nil if the store has none.
func (d *Txn[K]) changeTotals() *Totals {
	if d.totals == nil && d.hasTotals() {
		d.setTotals(decoded[Totals](d.heldAttribute(*new(K), totalsKey).Value))
	}
	return d.totals
}

func (d *Txn[K]) setTotals(t *Totals) {
	d.totals = t
	d.putAttribute(*new(K), Attribute{Key: totalsKey}) // see encodeTotals
}

// encodeTotals follows the last rule.
func (d *Txn[K]) encodeTotals() {
	if d.totals != nil {
		d.heldAttribute(*new(K), totalsKey).Value = encoded(d.totals)
	}
}

// tallied completes the description of a row that has an index entry.
func (d *Txn[K]) tallied(name IDRowName, row *IDRow) *talliedRow {
	r := &talliedRow{IDRowName: name, index: row.Index}
	switch row.Index[0] {
	case indexOfStates:
		r.measure = int64(d.idStateSize(name.ID.ID))
	case indexOfJobs:
		r.measure = time.UnixMilli(timeOfJob(name.Key, row.Value)).Unix()
	}
	return r
}

// timeOfJob returns when the message of a row in the index Q was stored, in milliseconds.
func timeOfJob(key, value []byte) int64 {
	if key[0] == rowJob {
		return decoded[struct { // a queuedJob, without a copy of its message
			Time int64 `cbor:"4,keyasint"`
		}](value).Time
	}
	m := decoded[SetAsideMessage](value)
	if m.Job != nil {
		return m.Job.Time
	}
	return m.Time
}

// tally follows when a row has got its index entry, or with a sign of -1 has lost it.
func (d *Txn[K]) tally(name IDRowName, row *IDRow, sign int64) {
	if !isTallied(name, row.Index) || d.changeTotals() == nil {
		return
	}
	t, r := d.totals, d.tallied(name, row)
	if r.index[0] == indexOfStates && r.measure > 0 {
		t.Unnamed -= sign
	}
	uncounted := t.awaitsCount(r)
	t.kindOf(r.ID, uncounted).add(r, sign, d.Time)
	if sign < 0 {
		d.dropSecondEntry(r)
		return
	}
	if d.putSecondEntry(r); uncounted {
		d.leaveMeasure(r)
	}
}

// tallyResize follows a change in the length of a state's value.
func (d *Txn[K]) tallyResize(id string, before, after int) {
	if before == after || d.changeTotals() == nil {
		return
	}
	t, fence := d.totals, d.sharedIDRow(id, fenceKey)
	if fence == nil || fence.Index == nil {
		t.Unnamed += int64(min(after, 1) - min(before, 1))
		return
	}
	r := &talliedRow{d.idRowName(id, fenceKey), fence.Index, int64(before)}
	uncounted := t.awaitsCount(r)
	if k := t.kindOf(r.ID, uncounted); k != nil {
		k.StateBytes += int64(after - before)
	}
	resized := &talliedRow{r.IDRowName, r.index, int64(after)}
	if sizeClass(r.measure) != sizeClass(resized.measure) {
		d.dropSecondEntry(r)
		d.putSecondEntry(resized)
	}
	if uncounted {
		d.leaveMeasure(resized)
	}
}

// secondEntry returns the key of a row in the index L or S, or nil.
func (r *talliedRow) secondEntry() []byte {
	switch {
	case r.isSchedule():
		return indexKey([]byte{indexOfSchedules}, r.IDRowName)
	case r.index[0] == indexOfStates && sizeClass(r.measure) != 0:
		return indexKey(largeStateIndex(r.measure), r.IDRowName)
	}
	return nil
}

func (d *Txn[K]) putSecondEntry(r *talliedRow) {
	if key := r.secondEntry(); key != nil {
		d.putAttribute(*new(K), Attribute{Key: key}).assumeStored(entryFootprint, ReadSeldom)
	}
}

func (d *Txn[K]) dropSecondEntry(r *talliedRow) {
	if key := r.secondEntry(); key != nil {
		d.dropAttribute(*new(K), key).assumeStored(entryFootprint, ReadSeldom)
	}
}
