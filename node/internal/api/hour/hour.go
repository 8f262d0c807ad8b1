// Package hour keeps the figures of the last hour for the console's charts.
//
// Each run of a node adds one Sample per Step to its Book. Books copy from each other, so the hour
// of a node outlives that node. A Book adds up all samples of a step.
package hour

import (
	"slices"
	"sync"
	"time"
)

// Step is the time that one sample covers, and Steps the number of them that a Book keeps.
const (
	Step  = 10 * time.Second
	Steps = int64(time.Hour / Step)
)

// StepAt returns the number of the last step that has ended at a time.
func StepAt(t time.Time) int64 { return t.UnixNano() / int64(Step) }

// End returns the time at which a step ended.
func End(step int64) time.Time { return time.Unix(0, step*int64(Step)).UTC() }

// Source names one run of a node.
type Source uint64

// Sample is what one node counted during one step.
type Sample struct {
	Source   Source `cbor:"1,keyasint"`
	Step     int64  `cbor:"2,keyasint"`
	Clients  uint32 `cbor:"3,keyasint,omitempty"` // at the end of the step
	Messages uint32 `cbor:"4,keyasint,omitempty"`
	Failures uint32 `cbor:"5,keyasint,omitempty"`
	// Took counts messages by their duration, in the buckets of a histogram.
	Took []uint32 `cbor:"6,keyasint,omitempty"`
}

// Mark is the latest sample that a Book has of a source.
type Mark struct {
	Source Source `cbor:"1,keyasint"`
	Step   int64  `cbor:"2,keyasint"`
}

// Book holds the samples of all nodes. The zero value is empty, and safe for concurrent use. Nobody
// may change the Took of a sample that was added.
type Book struct {
	mu sync.Mutex
	by map[Source][]Sample // in the order of their steps; never empty
}

// Add adds those samples that are later than the ones of their source, and drops all that are an
// hour older than the step now. Samples of a node whose clock is more than an hour ahead are left
// out, because they would never be dropped.
func (b *Book) Add(now int64, samples ...Sample) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.by == nil {
		b.by = map[Source][]Sample{}
	}
	for source, have := range b.by { // after a clock was set back, these would keep new samples out
		b.by[source] = have[:len(have)-len(after(have, now+Steps))]
	}
	for _, s := range samples {
		have := b.by[s.Source]
		if s.Step <= now+Steps && (len(have) == 0 || s.Step > have[len(have)-1].Step) {
			b.by[s.Source] = append(have, s)
		}
	}
	for source, have := range b.by {
		if rest := after(have, now-Steps); len(rest) > 0 {
			b.by[source] = rest
		} else {
			delete(b.by, source)
		}
	}
}

func after(samples []Sample, step int64) []Sample {
	i, _ := slices.BinarySearchFunc(samples, step+1, func(s Sample, step int64) int { return int(s.Step - step) })
	return samples[i:]
}

// Marks says what the Book has.
func (b *Book) Marks() (marks []Mark) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for source, have := range b.by {
		marks = append(marks, Mark{source, have[len(have)-1].Step})
	}
	return marks
}

// Missing returns up to most samples that a Book with these marks lacks. With only, they are of
// that source.
func (b *Book) Missing(marks []Mark, only Source, most int) (samples []Sample) {
	known := make(map[Source]int64, len(marks))
	for _, m := range marks {
		known[m.Source] = m.Step
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for source, have := range b.by {
		if only == 0 || source == only {
			later := after(have, known[source])
			samples = append(samples, later[:min(len(later), most-len(samples))]...)
		}
	}
	return samples
}

// Sums returns one sample for each step of the hour up to last in which any node ran, in order.
func (b *Book) Sums(last int64) []Sample {
	sums := make([]Sample, Steps)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, have := range b.by {
		for _, s := range after(have, last-Steps) {
			if s.Step <= last {
				sums[Steps-1-(last-s.Step)].add(s)
			}
		}
	}
	return slices.DeleteFunc(sums, func(s Sample) bool { return s.Step == 0 })
}

func (s *Sample) add(other Sample) {
	s.Step = other.Step
	s.Clients += other.Clients
	s.Messages += other.Messages
	s.Failures += other.Failures
	for i, n := range other.Took {
		if i == len(s.Took) {
			s.Took = append(s.Took, 0)
		}
		s.Took[i] += n
	}
}
