package faults

import (
	"fmt"
	"maps"
	"slices"
)

// clubRound is what became of the messages of one private group. Jobs are numbered from 0 on.
type clubRound struct {
	Acked            []int // jobs
	Worker, Outsider []int // what each has got
	Read             bool  // the worker has read all that was queued for it
	Muted            bool  // the ghost's mute returned before its will could be due
}

// ghostWill stands among the jobs for the will of the ghost.
const ghostWill = -1

// checkClub finds what has passed the policy, and jobs that an outsider has kept from the worker.
func checkClub(rounds map[string]*clubRound) (wrong []string) {
	for _, group := range slices.Sorted(maps.Keys(rounds)) {
		r := rounds[group]
		if slices.ContainsFunc(r.Outsider, func(n int) bool { return n != ghostWill }) {
			wrong = append(wrong, fmt.Sprintf("the outsider got %v of the private group %s", r.Outsider, group))
		}
		if r.Muted && slices.Contains(slices.Concat(r.Worker, r.Outsider), ghostWill) {
			wrong = append(wrong, fmt.Sprintf("the will of a muted user was published in %s", group))
		}
		for _, job := range r.Acked {
			if r.Read && !slices.Contains(r.Worker, job) {
				wrong = append(wrong, fmt.Sprintf("job %d of %s did not reach the only member of its share", job, group))
			}
		}
	}
	return wrong
}
