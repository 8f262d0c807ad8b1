package coordinator

import (
	"slices"

	"imroute/node/internal/store"
)

// A Reader that catches up gets the messages in conversations from the store's replies. This file puts the rows of the id's
// queue between them, each at its position. Once the Reader has caught up, new jobs come as changes.

// queueSource is how far a round has read the queue.
type queueSource struct {
	page  store.JobPage
	after store.At // the last job that was taken from a page
	// formerMarks are for messages from before there were queues, which an id without Sync has got live or never.
	formerMarks []store.Finished // guarded by Reader.mu
}

// expectJobs follows a reply of the store, which may be newer than the last page of the queue.
func (w *Worker) expectJobs() {
	if w != nil && w.r.k.hasQueues() {
		w.source.page.Next = max(w.source.page.Next, store.FirstJobs)
	}
}

// passJobs sends the jobs up to a position, except those that the holder has got as messages of their conversations.
func (w *Worker) passJobs(upTo store.At, removed *removals) (err error) {
	if w == nil {
		return nil
	}
	for source := &w.source; ; {
		w.r.mu.Lock()
		source.after = max(source.after, w.lastSent)
		w.r.mu.Unlock()
		jobs := source.page.Jobs
		switch {
		case len(jobs) == 0 && source.page.Next == 0:
			source.page.Jobs = nil
			return nil
		case len(jobs) == 0:
			page, err := store.ReadJobs(w.r.askForPage, w.s.Client(), source.after, source.page.Next)
			if err != nil {
				return err
			}
			source.page = page
			continue
		case jobs[0].At > upTo:
			return nil
		case jobs[0].At > source.after:
			if err = w.sendJob(jobs[0], removed); err != nil {
				return err
			}
		}
		source.page.Jobs = jobs[1:]
	}
}

// sendJob sends a job from its row. One that cannot be sent any more is finished when it has its turn.
func (w *Worker) sendJob(j store.WaitingJob, removed *removals) (err error) {
	if j.Message == nil {
		j.Message, err = store.ReadJobCopy(w.r.askForPage, w.s.Client(), j.JobName)
	}
	if err == nil && !w.retrying {
		err = w.r.passVisits(j.At - 1)
	}
	if err == nil && j.Message != nil {
		err = w.r.queueStored(j.Message, removed, 0)
	}
	if err != nil {
		return err
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if w.halted {
		return errHalted
	}
	w.addLocked(job{JobName: j.JobName, skipped: true}) // has no effect if the message was sent
	return nil
}

// sendRetry sends a message that an operator wants tried again.
func (w *Worker) sendRetry(m *store.SetAsideMessage, removed *removals) error {
	j, isJob, err := m.Waiting(w.s.Client())
	if err != nil {
		return err
	}
	if j.JobName = m.Name(); m.Seq != 0 && w.r.may(m.With) {
		reply, err := w.r.askForPage(store.OneMessageQuery(new(m.Op(store.Retried, w.s.Client()))))
		if err != nil {
			return err
		}
		if len(reply.Changes) > 0 && (!reply.Changes[0].Gone || !isJob) {
			j.Message = &reply.Changes[0]
			j.Message.At, j.Message.Streamed = m.At, false // a streamed message has the position of its end
		}
	}
	return w.sendJob(j, removed)
}

// markFormerMessagesLocked keeps those messages from opening the id again. All later ones of their conversations are finished.
func (w *Worker) markFormerMessagesLocked() {
	for _, mark := range w.source.formerMarks {
		w.record.outcomes = append(w.record.outcomes, jobOutcome{Finished: mark})
		w.saveLocked()
	}
	w.source.formerMarks = nil
}

// skipFormerMessages takes the heads of an id without Sync whose first unread message is from before there were queues.
func (w *Worker) skipFormerMessages(heads []store.Head) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	w.source.formerMarks = slices.Grow(w.source.formerMarks[:0], len(heads))
	for _, h := range heads {
		w.source.formerMarks = append(w.source.formerMarks, store.Finished{With: h.To, Seq: h.Seq})
	}
}
