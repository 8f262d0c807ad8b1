package faults

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// jobs compares what the senders of jobs are told with what the handlers get:
//
//   - A stored job runs to its end, or its status says why not.
//   - A job begins only after the earlier ones of its id have ended, however often those fail.
//   - No handler gets a job that is cancelled, replaced, committed or reported as finished.
//   - Each attempt has a higher number than the last one, unless the end of its holder has cut that one short.
//   - While there are only orderly moves, no handler is cut short, no job is repeated, and attempts and pauses are exact.
type jobs struct {
	c     *Cluster
	start time.Time
	// alone says that the cluster has no other load. Jobs may then take long, and their senders may be deleted.
	alone bool

	mu      sync.Mutex
	orderly bool                    // there has been no fault yet, and the caller knows when the first one comes
	queues  map[string][]*jobRecord // by id and number
	seen    map[string]int          // how often each kind of job and each outcome has occurred
	wrong   []Violation
}

// jobRecord is what is known of one job.
type jobRecord struct {
	jobPlan

	stored    bool   // its sender has been told so
	forbidden string // why no handler may get it any more; empty: one may

	calls        []jobCall
	leastAttempt int // that the next call may have
	lastEnd      time.Time
	ended        bool // a handler has succeeded, or has called its failure permanent
	overtakenBy  int  // the first later job that has begun before that; 0: none
}

// jobCall is one call of a handler.
type jobCall struct {
	at      time.Duration // since jobs.start
	epoch   wire.Epoch
	attempt int
}

func (c jobCall) String() string {
	return fmt.Sprintf("(attempt %d at %v under epoch %d)", c.attempt, c.at, c.epoch)
}

func newJobs(c *Cluster) *jobs {
	return &jobs{c: c, start: time.Now(), queues: map[string][]*jobRecord{}, seen: map[string]int{}}
}

func (j *jobs) failLocked(id string, number int, format string, args ...any) {
	job := j.queues[id][number]
	text := fmt.Sprintf("%v: %s: job %d %s. Its plan is %+v, and handlers have got it as %v",
		time.Since(j.start), id, number, fmt.Sprintf(format, args...), job.jobPlan, job.calls)
	j.wrong = append(j.wrong, Violation{Check: "jobs", Text: text})
}

func (j *jobs) fail(id string, number int, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failLocked(id, number, format, args...)
}

func (j *jobs) count(event string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seen[event]++
}

func (j *jobs) setOrderly(orderly bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.orderly = orderly
}

// add returns the number of an id's next job.
func (j *jobs) add(id string, plan jobPlan) int {
	j.c.changes.Add(changesOfJob)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seen[string(plan.origin)]++
	j.seen[string(plan.conduct)]++
	j.queues[id] = append(j.queues[id], &jobRecord{jobPlan: plan, leastAttempt: 1})
	return len(j.queues[id]) - 1
}

func (j *jobs) record(id string, number int) jobRecord {
	j.mu.Lock()
	defer j.mu.Unlock()
	return *j.queues[id][number]
}

func (j *jobs) stored(id string, number int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.queues[id][number].stored = true
}

// withdrawn follows the promise that no handler has got a job, or ever will.
func (j *jobs) withdrawn(id string, number int, how string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seen[how]++
	job := j.queues[id][number]
	if job.forbidden = how; len(job.calls) > 0 {
		j.failLocked(id, number, "was %s after a handler had got it", how)
	}
}

// holdsBack reports whether later jobs must wait for this one. An alarm joins the queue only when it is due.
func (r *jobRecord) holdsBack() bool { return r.stored && !r.ended && r.origin != fromSchedule }

// isHeldBack reports whether a job cannot have begun, because it follows one that must end first.
func (j *jobs) isHeldBack(id string, number int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.ContainsFunc(j.queues[id][:number], func(r *jobRecord) bool { return r.holdsBack() && !r.cancels })
}

// began follows the start of a handler. It returns the job's plan, and how often handlers have got the job.
func (j *jobs) began(id string, number int, m client.Message, committed bool) (_ jobPlan, call int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	job, attempt := j.queues[id][number], m.Attempt
	job.calls = append(job.calls, jobCall{time.Since(j.start), m.Epoch, attempt})
	switch {
	case job.forbidden != "":
		j.failLocked(id, number, "begins after it was %s", job.forbidden)
	case committed:
		j.failLocked(id, number, "begins after its commit")
	case job.overtakenBy != 0:
		j.failLocked(id, number, "begins after job %d", job.overtakenBy)
	case attempt < job.leastAttempt, attempt > jobAttempts && hasLimit(id):
		j.failLocked(id, number, "has attempt %d", attempt)
	case !j.orderly:
	case job.ended:
		j.failLocked(id, number, "is repeated without a fault")
	case attempt != len(job.calls):
		j.failLocked(id, number, "has attempt %d without a fault", attempt)
	case job.conduct == asksForPause && time.Since(job.lastEnd) < askedPause-time.Millisecond:
		j.failLocked(id, number, "begins after a pause of only %v", time.Since(job.lastEnd))
	}
	if job.ended {
		j.seen["repeated"]++
	}
	for _, earlier := range j.queues[id][:number] {
		if earlier.holdsBack() && earlier.overtakenBy == 0 {
			earlier.overtakenBy = number
		}
	}
	job.leastAttempt = max(job.leastAttempt, attempt)
	return job.jobPlan, len(job.calls)
}

func hasLimit(id string) bool { return strings.HasPrefix(id, limitedKind) }

// ended follows the end of a handler's work. cut says that its context has ended.
func (j *jobs) ended(id string, number, attempt int, err error, cut bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	job := j.queues[id][number]
	job.lastEnd = time.Now()
	job.ended = job.ended || err == nil || job.conduct == failsPermanently && errors.Is(err, errOnPurpose)
	if !cut {
		job.leastAttempt = max(job.leastAttempt, attempt+1)
		return
	}
	if j.seen["cut"]++; j.orderly {
		j.failLocked(id, number, "is cut short without a fault (%v)", err)
	}
}

// finished compares the last status of a job with what its handlers have done.
func (j *jobs) finished(id string, number int, status client.MessageStatus) {
	j.mu.Lock()
	defer j.mu.Unlock()
	job := j.queues[id][number]
	switch j.seen[string(status.State)]++; {
	case status.State == client.MessageCancelled && job.cancels && len(job.calls) == 0:
	case job.forbidden != "":
		j.failLocked(id, number, "was %s, and has the status %+v", job.forbidden, status)
	case status.State == client.MessageDone && job.ended && job.conduct != failsPermanently:
	case status.State == client.MessageFailed && job.ended && job.conduct == failsPermanently && status.Attempts >= job.leastAttempt-1:
	case status.State == client.MessageFailed && hasLimit(id) && status.Attempts == jobAttempts:
	default:
		j.failLocked(id, number, "has the status %+v", status)
	}
	job.forbidden = "reported as " + string(status.State)
}

// compareState returns an error unless an id's state has each job that has succeeded once, and no other.
func (j *jobs) compareState(id string, state []byte) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	effects := map[string]int{}
	for number := range strings.FieldsSeq(string(state)) {
		effects[number]++
	}
	for number, job := range j.queues[id] {
		want := 0
		if job.ended && job.conduct != failsPermanently {
			want = 1
		}
		if got := effects[strconv.Itoa(number)]; got != want {
			return fmt.Errorf("job %d has taken effect %d times, want %d", number, got, want)
		}
	}
	return nil
}

func (j *jobs) violations() []Violation {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.seen[string(client.MessageDone)] == 0 || j.seen[string(client.MessageFailed)] == 0 {
		return append(j.wrong, Violation{Check: "jobs", Text: fmt.Sprint("too little has happened: ", j.seen)})
	}
	return j.wrong
}
