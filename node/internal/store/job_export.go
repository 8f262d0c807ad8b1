package store

import "imroute/mesh/wire"

// EachJob visits the jobs of an id that are set aside, are being retried, or wait.
func EachJob(ask Asking, id wire.ClientID, visit func(*Change) error) error {
	for _, row := range []byte{rowSetAside, rowRetry, rowJob} {
		rest := AttributeRange{Namespace: namespaceOfID(id), Keys: Under(idRowKey(id.ID, []byte{row})), Most: FirstJobs}
		for {
			found, err := askRanges(ask, AttributesQuery{Cut: true, Ranges: []AttributeRange{rest}})
			if err != nil {
				return err
			}
			if len(found[0]) == 0 {
				break
			}
			for _, r := range keyedIDRows(found[0]) {
				message, err := messageOfJob(ask, id, r)
				if message != nil && err == nil {
					err = visit(message)
				}
				if err != nil {
					return err
				}
				rest.Keys.From = Only(idRowKey(id.ID, r.Key)).To
			}
		}
	}
	return nil
}

// messageOfJob returns nil if the row has no job, or its chat message has been recalled.
func messageOfJob(ask Asking, id wire.ClientID, r KeyedIDRow) (*Change, error) {
	var row *queuedJob
	if r.Key[0] == rowJob {
		row = decoded[queuedJob](r.Value)
	} else if row = decoded[SetAsideMessage](r.Value).Job; row == nil {
		return nil, nil
	}
	return row.readMessage(ask, id, positionIn(r.Key))
}

// readMessage returns nil if the job's chat message has been recalled.
func (j *queuedJob) readMessage(ask Asking, id wire.ClientID, at At) (*Change, error) {
	job, err := j.waiting(id, at)
	if err != nil || job.Message != nil {
		return job.Message, err
	}
	return ReadJobCopy(ask, id, job.JobName)
}
