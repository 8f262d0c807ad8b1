package hour

import (
	"reflect"
	"testing"
)

const now = 100_000

func TestSamplesOutliveTheirNode(t *testing.T) {
	var dies, stays, joins Book
	dies.Add(now, Sample{Source: 1, Step: now - 1, Clients: 5, Took: []uint32{0, 2}}, Sample{Source: 1, Step: now, Messages: 7})
	stays.Add(now, Sample{Source: 2, Step: now - 1, Clients: 1, Failures: 3, Took: []uint32{1}})
	for range 3 { // one sample at a time, and once too often
		stays.Add(now, dies.Missing(stays.Marks(), 0, 1)...)
	}
	if own := stays.Missing(nil, 2, 10); len(own) != 1 {
		t.Errorf("of one source: %v", own)
	}
	all := stays.Missing(joins.Marks(), 0, 10)
	joins.Add(now, all...)
	joins.Add(now, all...)
	want := []Sample{{Step: now - 1, Clients: 6, Failures: 3, Took: []uint32{1, 2}}, {Step: now, Messages: 7}}
	if got := joins.Sums(now); !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if got := joins.Sums(now - 1); !reflect.DeepEqual(got, want[:1]) {
		t.Errorf("a step that has not ended everywhere: %v", got)
	}
}

func TestABookKeepsOneHour(t *testing.T) {
	var b Book
	b.Add(now, Sample{Source: 1, Step: now}, Sample{Source: 2, Step: now + 10*Steps})
	for step := int64(now); step < now+2*Steps; step++ {
		b.Add(step, Sample{Source: 3, Step: step})
	}
	last := now + 2*Steps - 1
	sums := b.Sums(last)
	if int64(len(sums)) != Steps || sums[0].Step != last-Steps+1 || int64(len(b.Missing(nil, 0, 1<<20))) != Steps {
		t.Errorf("%d sums from step %d, of the sources %v", len(sums), sums[0].Step, b.Marks())
	}
}
