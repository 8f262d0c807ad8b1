package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
)

// jobParts has the parts of the store's list for each state that a caller can select.
var jobParts = map[string][]store.JobPart{
	admin.JobsAll:      {store.SetAsideJobs, store.FailingJobs, store.OtherJobs},
	admin.JobsWaiting:  {store.FailingJobs, store.OtherJobs},
	admin.JobsFailing:  {store.FailingJobs},
	admin.JobsSetAside: {store.SetAsideJobs},
	admin.JobsFailed:   {store.SetAsideJobs, store.FailingJobs},
}

// JobSelection names jobs. Its fields are those of an admin.JobQuery.
type JobSelection struct {
	admin.IDSelection

	State string
	At    uint64
	Key   uint64 // the number of the key; 0: none
	From  string
	AsOf  string // of a retry or a discard: see admin.JobSelection
}

// jobsMoment is admin.Jobs.AsOf. A job is stored at a position, but a failure makes no change, and has only a time.
type jobsMoment struct {
	last store.At
	time int64 // of the cluster, in milliseconds
}

const jobsMomentFormat = "%d-%d"

func (m jobsMoment) String() string { return fmt.Sprintf(jobsMomentFormat, uint64(m.last), m.time) }

// jobsMomentOf returns the present one for an empty text.
func (s *Service) jobsMomentOf(ctx context.Context, text string) (m jobsMoment, err error) {
	if text == "" {
		m.last, err = s.Coordinator.ReadPosition(ctx)
		m.time = s.now().UnixMilli()
	} else if _, bad := fmt.Sscanf(text, jobsMomentFormat, &m.last, &m.time); bad != nil || m.String() != text {
		err = badRequest(`field "as_of" is %.40q`, text).WithHint("take it from a list of jobs")
	}
	return m, err
}

// selectJobs returns no parts if no job has the key.
func (s *Service) selectJobs(ctx context.Context, of JobSelection) (store.JobSelection, error) {
	parts, known := jobParts[cmp.Or(of.State, admin.JobsAll)]
	if !known {
		return store.JobSelection{}, badRequest("the state %.40q is not known", of.State).WithHint("use all, waiting, failing, set_aside or failed")
	}
	ids, err := s.selectIDs(ctx, of.IDSelection)
	selected := store.JobSelection{IDs: ids, Parts: parts, At: store.At(of.At)}
	if err != nil || of.Key == 0 {
		return selected, err
	}
	sent := idempotency.Envelope{Tenant: of.Tenant, From: cmp.Or(of.From, idempotency.DefaultFrom), To: of.Client}
	record, err := store.ReadJobRecord(s.asking(ctx), ids.ID, jobOf(sent, of.Key).ID().Queueing.Key)
	if record == nil {
		return store.JobSelection{}, err
	}
	selected.At = record.At
	return selected, nil
}

// Jobs lists a page of jobs.
func (s *Service) Jobs(ctx context.Context, of JobSelection, cursor string, limit int) (admin.Jobs, error) {
	now, err := s.jobsMomentOf(ctx, "")
	if err != nil {
		return admin.Jobs{}, err
	}
	page, err := s.jobs(ctx, of, cursor, limit, true)
	page.AsOf = now.String()
	return page, err
}

func (s *Service) jobs(ctx context.Context, of JobSelection, cursor string, limit int, withMessages bool) (page admin.Jobs, _ error) {
	paging, err := pagingOf(cursor, limit)
	if err != nil {
		return page, err
	}
	selected, err := s.selectJobs(ctx, of)
	if err != nil {
		return page, err
	}
	selected.WithMessages = withMessages
	jobs, next, err := store.ListJobs(s.asking(ctx), selected, paging)
	for i := range jobs {
		page.Jobs = append(page.Jobs, describeJob(&jobs[i]))
	}
	page.Next = cursorOf(next)
	return page, err
}

func describeJob(j *store.ListedJob) admin.Job {
	job := admin.Job{
		Client: j.ID.ID, At: uint64(j.At), State: admin.JobWaiting, Retried: j.Retried, Conversation: conversationOf(j.JobName),
		Deleted: j.Message == nil,
	}
	if j.Key != 0 {
		job.KeyHash = fmt.Sprintf("%016x", j.Key)
	}
	if c := j.Message; c != nil {
		m := MessageOf(c)
		job.From, job.Sent, job.Payload, job.PayloadB64 = m.From, m.Time, m.Payload, m.PayloadB64
		if c.Scheduling != nil {
			job.Schedule = c.Scheduling.Key
		}
	}
	f := j.Failure
	if f == nil {
		return job
	}
	switch job.Attempts = uint32(f.Attempts); {
	case j.SetAside != 0:
		job.State, job.Error, job.SetAside = admin.FailedSetAside, f.Error, time.UnixMilli(j.SetAside).UTC()
	case f.IsBlocked():
		job.State, job.Error = admin.FailedBlocked, store.HolderEnded
	default:
		job.State, job.Error = admin.FailedRetrying, cmp.Or(f.LastError(), f.Error)
		if f.Until != 0 {
			job.NextAttempt = time.UnixMilli(f.Until).UTC()
		}
	}
	return job
}

func conversationOf(name store.JobName) admin.MessageRef {
	if name.Seq == 0 {
		return admin.MessageRef{}
	}
	return admin.MessageRef{Kind: KindOf(name.With.Kind), With: name.With.Name, Seq: uint64(name.Seq)}
}

// RetryJobs has those of some jobs that have failed run again at once.
func (s *Service) RetryJobs(ctx context.Context, of JobSelection) (admin.FailedCount, error) {
	selected, err := s.selectJobs(ctx, of)
	if err != nil {
		return admin.FailedCount{}, err
	}
	selected.Parts = slices.DeleteFunc(slices.Clone(selected.Parts), func(p store.JobPart) bool { return p == store.OtherJobs })
	return s.resolveJobs(ctx, selected, of.AsOf, (*store.ListedJob).RetryOp)
}

// DiscardJobs ends some jobs as failed.
func (s *Service) DiscardJobs(ctx context.Context, of JobSelection) (admin.FailedCount, error) {
	selected, err := s.selectJobs(ctx, of)
	if err != nil {
		return admin.FailedCount{}, err
	}
	return s.resolveJobs(ctx, selected, of.AsOf, (*store.ListedJob).DiscardOp)
}

// resolveJobs spares the jobs that were stored after a moment, and in a selection of failed jobs also those that have failed since.
// So it leaves alone what the operator cannot have seen, and does not meet a job again that it has retried.
//
// It passes the parts in reverse, so that the jobs behind a failing one are discarded before they can begin.
func (s *Service) resolveJobs(
	ctx context.Context, of store.JobSelection, asOf string, opOf func(*store.ListedJob) store.Op,
) (done admin.FailedCount, _ error) {
	moment, err := s.jobsMomentOf(ctx, asOf)
	if err != nil {
		return done, err
	}
	onlyFailed := !slices.Contains(of.Parts, store.OtherJobs)
	isLater := func(j store.ListedJob) bool { return j.At > moment.last || onlyFailed && j.FailedAfter(moment.time) }
	of.Parts = slices.Clone(of.Parts)
	slices.Reverse(of.Parts)
	err = eachPage(func(p store.Paging) ([]byte, error) {
		jobs, next, err := store.ListJobs(s.asking(ctx), of, p)
		if err != nil {
			return nil, err
		}
		jobs = slices.DeleteFunc(jobs, isLater)
		ops := make([]store.Op, len(jobs))
		for i := range jobs {
			ops[i] = opOf(&jobs[i])
		}
		return next, s.doForJobs(ctx, ops, &done)
	})
	return done, partlyDone(done.Count, err)
}

func (s *Service) doForJobs(ctx context.Context, ops []store.Op, done *admin.FailedCount) error {
	answers, err := s.Coordinator.DoAll(ctx, storeWait, ops...)
	for _, a := range answers {
		switch a.Code {
		case wire.OK:
			done.Count++
		case wire.Gone:
			done.Deleted++
		case wire.Superseded: // another call has been faster, or the job is done
		default:
			return wire.Errorf(a.Code, "the store has refused a part of the jobs: try again")
		}
	}
	return err
}

// partlyDone keeps the error of a later step from claiming that nothing was changed.
func partlyDone(count uint32, err error) error {
	if err == nil || count == 0 {
		return err
	}
	return &admin.Error{
		Code: wire.Timeout, Status: admin.StatusTimeout, Err: err,
		Text: fmt.Sprintf("the call has stopped after at least %d: %v", count, err), Hint: "retry it for the rest",
	}
}
