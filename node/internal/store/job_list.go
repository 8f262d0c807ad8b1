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
	// WithMessages asks for ListedJob.Message and the fields after it.
	WithMessages bool
}

// ListedJob is a job, or a stored message without a row in the queue that has failed.
type ListedJob struct {
	JobName

	ID       wire.ClientID
	Failure  *Failed // nil unless an attempt has failed
	SetAside int64   // when that happened, in milliseconds; 0: the job is to run

	Message *Change // nil if it was recalled or deleted
	Key     uint64  // see Queueing
	Retried bool    // by an operator, after it was set aside

	job *queuedJob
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
	next, err := p.readRowsOfPage(ask, of.ranges(), func(e IndexEntry, row *IDRow) (size int, err error) {
		j := listedJob(e, row)
		if j == nil || of.At != 0 && j.At != of.At {
			return 0, nil
		}
		if of.WithMessages {
			size, err = j.readMessage(ask, JobPart(e.Index[0]))
		}
		j.job = nil
		jobs = append(jobs, *j)
		return size, err
	})
	if err == nil {
		jobs, err = withAttempts(ask, jobs)
	}
	return jobs, next, err
}

// listedJob returns nil for a record of attempts that has no failure any more.
func listedJob(e IndexEntry, row *IDRow) *ListedJob {
	if JobPart(e.Index[0]) == FailingJobs {
		f, id := decoded[Attempts](row.Value).firstFailure(), idOfAttempts(e.IDRowName)
		if f == nil {
			return nil
		}
		return &ListedJob{JobName: cmp.Or(f.Name, JobName{At: f.At, With: Address{Name: id.User()}}), ID: id, Failure: f}
	}
	j := &ListedJob{ID: e.ID}
	j.takeRow(e.Key, row)
	return j
}

// takeRow reads the row of a job that waits, is set aside, or is being retried.
func (j *ListedJob) takeRow(key []byte, row *IDRow) {
	if key[0] == rowJob {
		j.job = decoded[queuedJob](row.Value)
		j.JobName = j.job.name(j.ID, positionIn(key))
		return
	}
	m := decoded[SetAsideMessage](row.Value)
	if j.JobName, j.job, j.Retried = m.Name(), m.Job, key[0] == rowRetry; !j.Retried {
		j.Failure, j.SetAside = &m.Failed, m.Time
	}
}

func (j *ListedJob) readMessage(ask Asking, part JobPart) (size int, err error) {
	if part == FailingJobs {
		if err := j.readRow(ask); err != nil {
			return 0, err
		}
	}
	if j.job != nil {
		j.Key = j.job.Key
		j.Message, err = j.job.readMessage(ask, j.ID, j.At)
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

// readRow completes a job that only the record of attempts has named.
func (j *ListedJob) readRow(ask Asking) error {
	names := []IDRowName{{j.ID, keyAt(rowJob, j.At)}, {j.ID, keyAt(rowRetry, j.At)}}
	rows, err := ReadNamedIDRows(ask, names...)
	for i, row := range rows {
		if row != nil {
			j.takeRow(names[i].Key, row)
		}
	}
	return err
}

// withAttempts gives the jobs of OtherJobs their failures, and leaves out those that belong to FailingJobs.
func withAttempts(ask Asking, jobs []ListedJob) ([]ListedJob, error) {
	var names []IDRowName
	rowOf := map[wire.ClientID]int{}
	for _, j := range jobs {
		if _, known := rowOf[j.ID]; !known && j.Failure == nil {
			rowOf[j.ID] = len(names)
			names = append(names, IDRowName{wire.ClientID{Tenant: j.ID.Tenant, ID: j.ID.User()}, attemptsKey(j.ID.ID)})
		}
	}
	if len(names) == 0 {
		return jobs, nil
	}
	rows, err := ReadNamedIDRows(ask, names...)
	if err != nil {
		return nil, err
	}
	var kept []ListedJob
	for _, j := range jobs {
		if row := rows[rowOf[j.ID]]; j.Failure == nil && row != nil && slices.Equal(row.Index, []byte{indexOfFailing}) {
			attempts := decoded[Attempts](row.Value)
			if attempts.firstFailure().At == j.At {
				continue
			}
			if f := attempts.FailureOf(j.At); f != nil && f.Attempts > 0 {
				j.Failure = f
			}
		}
		kept = append(kept, j)
	}
	return kept, nil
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
