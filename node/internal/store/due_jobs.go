package store

import "imroute/mesh/wire"

// A scheduled job that is due may wait in its queue for long, also between its attempts. It can be replaced or removed unless
// a handler may be running it. A rule must name its rows before it has read any, so a link leads from the schedule's key to the job:
//
//	l schedule at → the job's row, without its message
//
// A holder reserves such a job only when it begins it. So the id's Attempts say whether it may be running.
const rowDueLink = 'l'

func dueLinkKey(schedule uint64, at At) []byte {
	return keyWith(string(rowDueLink), schedule, uint64(at))
}

// linkDueJob completes a job that has no message yet. o is its Send without the Scheduling.
func (d *Txn[K]) linkDueJob(o *Op, due *Scheduling, at At, job *queuedJob) {
	scheduled := *o
	scheduled.Scheduling = due
	job.Schedule = ScheduleRow(&scheduled).hash()
	d.putIDRow(o.To.Name, dueLinkKey(job.Schedule, at), IDRow{Value: encoded(job)})
}

// unlinkDueJob deletes a job's link, which need not have been read. job may be nil.
func (d *Txn[K]) unlinkDueJob(id string, at At, job *queuedJob) {
	if job != nil && job.Schedule != 0 {
		d.dropAttribute(d.namespaceOfID(id), idRowKey(id, dueLinkKey(job.Schedule, at)))
	}
}

func (d *Txn[K]) needDueJobs(o *Op) {
	d.needIDRows(o.To.Name, keyWith(string(rowDueLink), ScheduleRow(o).hash()))
	d.needIDRow(o.To.Name, attemptsKey(o.To.Name))
}

// dropDueJobs cancels the jobs with the key of a Schedule or an Unschedule, and reports whether there was one. An id has one
// message at a time, so while it commits another one, an attempt without an outcome is that of a holder that has died.
func (d *Txn[K]) dropDueJobs(o *Op) (dropped bool) {
	if o.Queueing == nil {
		return false
	}
	id := o.To.Name
	for _, link := range d.idRows(id, keyWith(string(rowDueLink), ScheduleRow(o).hash())) {
		at, attempts := positionIn(link.Key), d.attemptsOf(id)
		if attempts.mayBeRunning(at) && d.committer != id {
			continue
		}
		if at <= attempts.Begun { // later jobs may be waiting for the end of its pause
			d.dropFailure(id, at)
			d.tellHolder(wire.ClientID{Tenant: o.Tenant, ID: id})
		}
		key, job := keyAt(rowJob, at), decoded[queuedJob](link.Value)
		d.dropAttribute(d.namespaceOfID(id), idRowKey(id, key))
		d.dropEntries(id, key, &IDRow{Value: link.Value, Index: []byte{indexOfJobs}})
		d.dropJobParts(id, at, job)
		d.recordKey(id, at, job, cancelled, true)
		dropped = true
	}
	return dropped
}
