package store

import (
	"cmp"
	"slices"
	"time"
)

// jobTimes counts the waiting jobs of a kind by the second in which they were stored, so that the age of the oldest one is known.
// An index by time would tell that exactly, but would cost each job two more writes.
//
// The spans are sorted, do not overlap, and have at least one job each. When there are too many, two neighbours become one. So
// the oldest job may be younger than the first span says, but never older.
type jobTimes []jobSpan

// jobSpan has seconds since 1970.
type jobSpan struct {
	_           struct{} `cbor:",toarray"`
	First, Last int64
	Count       int64
}

const maxJobSpans = 16

// search returns the first span that does not end before a second.
func (t jobTimes) search(second int64) int {
	i, _ := slices.BinarySearchFunc(t, second, func(s jobSpan, second int64) int { return cmp.Compare(s.Last, second) })
	return i
}

func (s jobSpan) with(other jobSpan) jobSpan {
	return jobSpan{First: min(s.First, other.First), Last: max(s.Last, other.Last), Count: s.Count + other.Count}
}

func (t *jobTimes) add(s jobSpan, now time.Time) {
	spans := *t
	from := spans.search(s.First)
	to := from
	for ; to < len(spans) && spans[to].First <= s.Last; to++ {
		s = s.with(spans[to])
	}
	if spans = slices.Replace(spans, from, to, s); len(spans) > maxJobSpans {
		i := spans.closestPair(now)
		spans = slices.Replace(spans, i, i+2, spans[i].with(spans[i+1]))
	}
	*t = spans
}

// closestPair returns the first of the two neighbours whose ages differ by the smallest factor. A minute is added to each age,
// because seconds matter to no operator.
func (t jobTimes) closestPair(now time.Time) (best int) {
	age := func(second int64) int64 { return max(now.Unix()-second, 0) + 60 }
	for i := 1; i < len(t)-1; i++ {
		if age(t[i].First)*age(t[best+1].Last) < age(t[best].First)*age(t[i+1].Last) { // all replicas must agree, so no floats
			best = i
		}
	}
	return best
}

func (t *jobTimes) remove(second int64) {
	spans := *t
	i := spans.search(second)
	if i == len(spans) {
		return
	}
	if spans[i].Count--; spans[i].Count == 0 {
		*t = slices.Delete(spans, i, i+1)
	}
}
