package store

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"imroute/testdata/kit/seed"
)

// TestJobTimes lets a backlog grow for hours and shrink again, with some jobs that finish out of order.
func TestJobTimes(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 1))
	var k KindTotals
	var jobs []int64
	for second := int64(1); second < 20_000 || len(jobs) > 0; second++ {
		if second < 20_000 {
			jobs = append(jobs, second)
			k.Jobs.add(jobSpan{First: second, Last: second, Count: 1}, time.Unix(second, 0))
		}
		if random.IntN(3) > 0 {
			i := []int{0, 0, random.IntN(len(jobs))}[random.IntN(3)]
			k.Jobs.remove(jobs[i])
			jobs = slices.Delete(jobs, i, i+1)
		}
		waiting, since := k.Waiting()
		if int(waiting) != len(jobs) || len(k.Jobs) > maxJobSpans {
			t.Fatalf("%d jobs in %d spans, want %d jobs", waiting, len(k.Jobs), len(jobs))
		}
		if len(jobs) == 0 {
			continue
		}
		if age, told := second-jobs[0], second-since.Unix(); told < age || told > 2*age+60 {
			t.Fatalf("the oldest job has waited for %d s, and the totals say %d s", age, told)
		}
	}
}
