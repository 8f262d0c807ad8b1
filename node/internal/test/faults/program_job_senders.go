package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/base/clock"
)

// jobOrigin says who stores a job.
type jobOrigin string

const (
	fromProgram  jobOrigin = "from a program"
	fromPerson   jobOrigin = "from a person"
	fromOtherID  jobOrigin = "from another id"
	fromItself   jobOrigin = "from the id itself"
	fromSchedule jobOrigin = "from a schedule"
)

// jobPlan is what is to happen to a job.
type jobPlan struct {
	origin  jobOrigin
	conduct jobConduct
	keyed   bool // without a key, a job is sent only once
	cancels bool // its sender tries to
}

// hasStatus reports whether the checker can ask about the job.
func (p jobPlan) hasStatus() bool { return p.keyed && p.origin != fromItself }

const (
	jobsAtOnce = 8 // at most
	alarmDelay = 100 * time.Millisecond
)

// jobSender stores the jobs of one id. It stores one after the other, so their order is known, although they have several
// senders.
type jobSender struct {
	*jobs

	id      string
	program *guest.Guest
	person  *client.Client
	random  *rand.Rand
	planned int
}

// jobAuthor is a program or a person.
type jobAuthor interface {
	Send(ctx context.Context, to string, payload []byte, opts ...client.SendOption) (client.Result, error)
	MessageStatus(ctx context.Context, to, key string) (client.MessageStatus, error)
	CancelMessage(ctx context.Context, to, key string) error
}

func (j *jobs) newSender(t testing.TB, program *guest.Guest, id string) *jobSender {
	t.Helper()
	index := slices.Index(jobIDs, id)
	return &jobSender{
		jobs: j, id: id, program: program, person: j.c.Dial(t, fmt.Sprint("customer-", index), j.c.Nodes...),
		random: rand.New(rand.NewPCG(j.c.Seed, uint64(3000+index))),
	}
}

// run stores jobs until ctx ends, some at a time. It follows each of them to its end, within finishing.
func (s *jobSender) run(ctx, finishing context.Context) {
	defer func() { _ = s.person.Close(finishing) }() // all its jobs have ended
	var numbers []int
	for ; ctx.Err() == nil; clock.Sleep(ctx, time.Duration(s.random.Int64N(int64(2*jobsIdle)))) {
		numbers = nil
		for range 1 + s.random.IntN(jobsAtOnce) {
			if numbers = append(numbers, s.store(finishing, s.plan())); finishing.Err() != nil {
				break
			}
		}
		if !hasLimit(s.id) && s.random.IntN(2) == 0 {
			numbers = append(numbers, s.replaceAlarm(finishing)...)
		}
		for _, number := range numbers {
			if !s.until(finishing, number, "finished", func() error { return s.settle(finishing, number) }) {
				return
			}
		}
	}
	if commitsJobs(s.id) && len(numbers) > 0 {
		s.until(finishing, slices.Max(numbers), "followed by the right state", func() error {
			reply, err := s.program.Request(finishing, client.ToClient(s.id), []byte(askForState))
			if err != nil {
				return err
			}
			return s.compareState(s.id, reply.Payload)
		})
	}
}

// until repeats a step of a job until it succeeds. It reports a violation if ctx ends first.
func (s *jobSender) until(ctx context.Context, number int, what string, step func() error) bool {
	var last error
	for pause := jobPause; ctx.Err() == nil; pause = min(2*pause, time.Second) {
		err := step()
		if err == nil {
			return true
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		clock.Sleep(ctx, pause)
	}
	s.fail(s.id, number, "was not %s (%v)", what, last)
	return false
}

func (s *jobSender) plan() jobPlan {
	origins := []jobOrigin{fromProgram, fromProgram, fromProgram, fromPerson, fromPerson, fromPerson, fromOtherID, fromItself}
	if hasLimit(s.id) { // only a status tells that such a job has ended
		origins = origins[:len(origins)-1]
	}
	plan := jobPlan{origin: origins[s.random.IntN(len(origins))], conduct: succeeds}
	switch n := s.random.IntN(40); {
	case n == 0 && s.alone:
		plan.conduct = takesLong
	case n == 1, n == 2:
		plan.conduct = failsTwice
	case n == 3:
		plan.conduct = asksForPause
	case n == 4: // these are few, because each degrades the cluster's health
		plan.conduct = failsPermanently
	case n == 5 && hasLimit(s.id):
		plan.conduct = alwaysFails
	}
	plan.keyed = s.random.IntN(3) > 0 || plan.origin == fromItself || hasLimit(s.id)
	plan.cancels = plan.hasStatus() && s.random.IntN(4) == 0
	if s.planned++; s.planned <= 2 { // even a short run has both outcomes
		return jobPlan{origin: fromProgram, conduct: []jobConduct{succeeds, failsPermanently}[s.planned-1], keyed: true}
	}
	return plan
}

// asAuthor acts as the sender of a job, which must not be the id itself.
func (s *jobSender) asAuthor(ctx context.Context, number int, act func(jobAuthor) error) error {
	switch s.record(s.id, number).origin {
	case fromPerson:
		return act(s.person)
	case fromOtherID:
		clerk, err := s.program.Hold(ctx, s.clerkOf(number), hold.Handler{})
		if err != nil {
			return err
		}
		defer func() { _ = clerk.Release() }() // it has no state to lose
		return act(clerk)
	}
	return act(s.program)
}

// store returns the number of the job.
func (s *jobSender) store(ctx context.Context, plan jobPlan) int {
	number := s.add(s.id, plan)
	send := func() error { return s.sendOnce(ctx, number, plan) }
	if plan.keyed && !s.until(ctx, number, "stored", send) || !plan.keyed && send() != nil {
		return number
	}
	s.stored(s.id, number)
	cancel := func(from jobAuthor) error { return from.CancelMessage(ctx, s.id, keyOfJob(s.id, number)) }
	if plan.cancels && s.asAuthor(ctx, number, cancel) == nil {
		s.withdrawn(s.id, number, "cancelled in time")
	}
	if plan.origin == fromOtherID && s.alone {
		err := s.asOperator(ctx, func(ctx context.Context, c *admin.Client) error {
			_, err := c.ForgetUser(ctx, wire.ClientID{ID: s.clerkOf(number)})
			return err
		})
		if err == nil {
			s.count("sender deleted")
		}
	}
	return number
}

// clerkOf returns the id that sends one job.
func (s *jobSender) clerkOf(number int) string { return fmt.Sprint("clerk-", number, "-of-", s.id) }

func (s *jobSender) sendOnce(ctx context.Context, number int, plan jobPlan) error {
	text, keep := strconv.Itoa(number), client.Keep()
	if plan.keyed {
		keep = client.KeepOnce(keyOfJob(s.id, number))
	}
	if plan.origin == fromItself {
		_, err := s.program.Request(ctx, client.ToClient(s.id), []byte(askForOwnJob+text))
		return err
	}
	return s.asAuthor(ctx, number, func(from jobAuthor) error {
		_, err := from.Send(ctx, s.id, []byte(text), keep)
		return err
	})
}

// replaceAlarm schedules a job, and replaces it shortly before or after it is due. It returns the jobs that must run.
func (s *jobSender) replaceAlarm(ctx context.Context) (numbers []int) {
	plan := jobPlan{origin: fromSchedule, conduct: succeeds}
	first, second := s.add(s.id, plan), s.add(s.id, plan)
	schedule := func(number int) bool {
		_, err := s.program.Send(ctx, s.id, []byte(strconv.Itoa(number)), client.Schedule(keyOfJob(s.id, first), time.Now().Add(alarmDelay)))
		return err == nil
	}
	if !schedule(first) {
		return nil
	}
	clock.Sleep(ctx, time.Duration(s.random.Int64N(int64(5*alarmDelay))))
	if !schedule(second) {
		return nil
	}
	if s.stored(s.id, second); s.isHeldBack(s.id, first) {
		s.withdrawn(s.id, first, "replaced in time")
	}
	return []int{second}
}

// settle returns an error while a job waits.
func (s *jobSender) settle(ctx context.Context, number int) error {
	job := s.record(s.id, number)
	if !job.hasStatus() {
		if job.stored && !job.ended {
			return errors.New("no handler has ended it")
		}
		return nil
	}
	var status client.MessageStatus
	err := s.asAuthor(ctx, number, func(from jobAuthor) (err error) {
		status, err = from.MessageStatus(ctx, s.id, keyOfJob(s.id, number))
		return err
	})
	switch {
	case errors.Is(err, &wire.Error{Code: wire.Gone}):
		s.fail(s.id, number, "has no status")
	case err != nil:
		return err
	case status.State == client.MessageWaiting:
		return fmt.Errorf("it has the status %+v", status)
	default:
		s.finished(s.id, number, status)
	}
	return nil
}

// asOperator makes a call at one node after the other, until it succeeds.
func (j *jobs) asOperator(ctx context.Context, call func(context.Context, *admin.Client) error) (err error) {
	for _, n := range j.c.Nodes {
		soon, cancel := context.WithTimeout(ctx, time.Second)
		err = call(soon, n.admin)
		if cancel(); err == nil {
			break
		}
	}
	return err
}

// operate discards the jobs that are set aside and retries those that are blocked, until ctx ends.
func (j *jobs) operate(ctx context.Context) {
	for clock.Sleep(ctx, 500*time.Millisecond) {
		_ = j.asOperator(ctx, j.resolveFailures) // the next turn tries again
	}
}

func (j *jobs) resolveFailures(ctx context.Context, c *admin.Client) error {
	failed, err := c.FailedMessages(ctx, admin.FailedSelection{Prefix: new(jobPrefix)}, "", 100)
	for _, m := range failed.Messages {
		switch one := (admin.FailedSelection{Client: m.Client, At: m.At}); m.State {
		case admin.FailedSetAside:
			_, err = c.DiscardFailed(ctx, one)
		case admin.FailedBlocked:
			j.count("blocked")
			j.c.changes.Add(1)
			_, err = c.RetryFailed(ctx, one)
		}
		if err != nil {
			break
		}
	}
	return err
}
