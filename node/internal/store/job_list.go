package store

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
)

// This file lists stored messages for an operator.

// JobPart is a part of the list of jobs. Each is sorted by id, and has the oldest job of an id first.
type JobPart byte

// The parts, in the order of the list.
const (
	SetAsideJobs JobPart = indexOfSetAside
	FailingJobs  JobPart = indexOfFailing // the first one of each id that has been tried in vain, and will be tried again
	OtherJobs    JobPart = indexOfJobs    // the rest of the queues
)

// JobSelection names some jobs.
type JobSelection struct {
	IDs

	Parts []JobPart
	At    At // with one id: only this job; 0: all
	// WithMessages asks for ListedJob.Message and Key.
	WithMessages bool
}

// ListedJob is a job, or a stored message without a row in the queue that has failed.
type ListedJob struct {
	JobName

	ID       wire.ClientID
	Failure  *Failed // nil unless an attempt has failed
	SetAside int64   // when that happened, in milliseconds; 0: the job is to run
	Retried  bool    // by an operator, after it was set aside

	Message *Change // nil if it was recalled or deleted
	Key     uint64  // see Queueing
}

func (s *JobSelection) ranges() (ranges []Keys) {
	entry := func(index JobPart, row byte) Keys {
		return Only(indexKey([]byte{byte(index)}, IDRowName{s.ID, keyAt(row, s.At)}))
	}
	for _, part := range s.Parts {
		switch {
		case part == FailingJobs && !s.IsPrefix:
			ranges = append(ranges, FailingOf(s.ID))
		case s.At == 0:
			ranges = append(ranges, s.in(byte(part))...)
		case part == SetAsideJobs:
			ranges = append(ranges, entry(part, rowSetAside))
		default:
			ranges = append(ranges, entry(part, rowRetry), entry(part, rowJob))
		}
	}
	return ranges
}

// ListJobs returns a page of jobs. next is where the list continues, or nil.
func ListJobs(ask Asking, of JobSelection, p Paging) (jobs []ListedJob, next []byte, _ error) {
	entries, next, err := p.readEntries(ask, of.ranges())
	if err != nil {
		return nil, nil, err
	}
	attempts, err := readFailingAttempts(ask, entries)
	if err != nil {
		return nil, nil, err
	}
	if entries, err = attempts.entriesOfJobs(ask, entries); err != nil {
		return nil, nil, err
	}
	next, err = visitRows(ask, entries, next, func(e IndexEntry, row *IDRow) (size int, err error) {
		j, job := attempts.describe(e, row)
		if j == nil || of.At != 0 && j.At != of.At {
			return 0, nil
		}
		if of.WithMessages {
			size, err = j.readMessage(ask, job)
		}
		if row != nil { // it has the payload, also if the caller does not want that
			size = max(size, len(row.Value))
		}
		jobs = append(jobs, *j)
		return size, err
	})
	return jobs, next, err
}

// failingAttempts has the records of those ids of a page that have a failing job.
type failingAttempts map[wire.ClientID]*Attempts

func partOf(e IndexEntry) JobPart { return JobPart(e.Index[0]) }

func readFailingAttempts(ask Asking, entries []IndexEntry) (failingAttempts, error) {
	var names []IDRowName
	for _, e := range entries {
		switch partOf(e) {
		case FailingJobs:
			names = append(names, e.IDRowName)
		case OtherJobs:
			names = append(names, IDRowName{wire.ClientID{Tenant: e.ID.Tenant, ID: e.ID.User()}, attemptsKey(e.ID.ID)})
		case SetAsideJobs:
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	names = slices.CompactFunc(names, func(a, b IDRowName) bool { return idOfAttempts(a) == idOfAttempts(b) })
	rows, err := ReadNamedIDRows(ask, names...)
	attempts := failingAttempts{}
	for i, row := range rows {
		if row != nil && slices.Equal(row.Index, []byte{indexOfFailing}) {
			attempts[idOfAttempts(names[i])] = decoded[Attempts](row.Value)
		}
	}
	return attempts, err
}

// entriesOfJobs lets each entry of FailingJobs name the row of its job, and takes those jobs out of OtherJobs. Such a row may
// not exist.
func (all failingAttempts) entriesOfJobs(ask Asking, entries []IndexEntry) (kept []IndexEntry, _ error) {
	var failing []int
	var retries []IDRowName
	for _, e := range entries {
		switch partOf(e) {
		case FailingJobs:
			id := idOfAttempts(e.IDRowName)
			if all[id] == nil {
				continue
			}
			at := all[id].firstFailure().At
			e.IDRowName = IDRowName{id, keyAt(rowJob, at)}
			failing, retries = append(failing, len(kept)), append(retries, IDRowName{id, keyAt(rowRetry, at)})
		case OtherJobs:
			if a := all[e.ID]; a != nil && a.firstFailure().At == positionIn(e.Key) {
				continue
			}
		case SetAsideJobs:
		}
		kept = append(kept, e)
	}
	found, err := readIDRowSizes(ask, retries)
	for i := range found {
		if found[i] != nil {
			kept[failing[i]].IDRowName = retries[i]
		}
	}
	return kept, err
}

// describe returns nil for a job that has ended meanwhile. job is nil for a message that has no row in the queue.
func (all failingAttempts) describe(e IndexEntry, row *IDRow) (j *ListedJob, job *queuedJob) {
	at := positionIn(e.Key)
	j = &ListedJob{ID: e.ID}
	if a := all[e.ID]; a != nil {
		if f := a.FailureOf(at); f != nil && f.Attempts > 0 {
			j.Failure = f
		}
	}
	switch {
	case row == nil && partOf(e) != FailingJobs:
		return nil, nil
	case row == nil:
		j.JobName = cmp.Or(j.Failure.Name, JobName{At: at, With: Address{Name: e.ID.User()}})
	case e.Key[0] == rowJob:
		job = decoded[queuedJob](row.Value)
		j.JobName = job.name(e.ID, at)
	default:
		m := decoded[SetAsideMessage](row.Value)
		if j.JobName, job, j.Retried = m.Name(), m.Job, e.Key[0] == rowRetry; !j.Retried {
			j.Failure, j.SetAside = new(m.Failed), m.Time // a copy, which does not keep the payload alive
		}
	}
	return j, job
}

// readMessage returns the size of the payload. job may be nil.
func (j *ListedJob) readMessage(ask Asking, job *queuedJob) (size int, err error) {
	if job != nil {
		j.Key = job.Key
		j.Message, err = job.readMessage(ask, j.ID, j.At)
	} else if j.Seq != 0 {
		var r Reply
		r, err = ask(OneMessageQuery(new(j.Op(Retried, j.ID))))
		if len(r.Changes) > 0 && r.Changes[0].Seq == j.Seq && !r.Changes[0].Gone {
			j.Message = &r.Changes[0]
		}
	}
	if j.Message != nil {
		size = len(j.Message.Payload)
	}
	return size, err
}

// FailedAfter reports whether the job has got its present state of failure after a time in milliseconds.
func (j *ListedJob) FailedAfter(time int64) bool {
	return j.Failure != nil && cmp.Or(j.SetAside, j.Failure.Since) > time
}

// RetryOp returns the op by which a job that has failed runs again at once.
func (j *ListedJob) RetryOp() Op { return j.operatorsOp(Retry, Revisit) }

// DiscardOp returns the op that ends a job as failed.
func (j *ListedJob) DiscardOp() Op { return j.operatorsOp(Discard, GiveUp) }

func (j *ListedJob) operatorsOp(ifSetAside, otherwise Kind) Op {
	if j.SetAside != 0 {
		return SetAsideMessage{Failed: *j.Failure, With: j.With, Seq: j.Seq}.Op(ifSetAside, j.ID)
	}
	return j.Op(otherwise, j.ID)
}
