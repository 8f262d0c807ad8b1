package routing

import (
	"slices"

	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport/handover"
)

// A request that waits behind the stored jobs of an id says so when it times out. It waits in one of two places:
//
//   - in a retry queue, while the id catches up. The refusal NotReady then has handover.TextBehindJobs.
//   - in the holder's inbox. The result Delivered then has that text, and the caller keeps it until its time-out.

// JobHolder is a holder that may have stored jobs.
type JobHolder interface {
	// HasBacklog reports whether a message that comes now waits behind them. It must not block.
	HasBacklog() bool
}

// EarlyCaller is a Sender that may give a request up before it has the outcome.
type EarlyCaller interface {
	// WaitsBehindJobs is called at most once for each request. It must not block.
	WaitsBehindJobs(counter uint64)
}

// takenBehindJobs is takenByProgram for a request that follows jobs. An older node cuts it down to takenByProgram.
const takenBehindJobs = takenByProgram + 1

func hasBacklog(h ownership.Holder) bool {
	holder, ok := h.(JobHolder)
	return ok && holder.HasBacklog()
}

// whyNotReady returns the text of a holder's refusal NotReady, which may be empty.
func whyNotReady(h ownership.Holder) string {
	if hasBacklog(h) {
		return handover.TextBehindJobs
	}
	return ""
}

// noteBacklog follows such a refusal. It concerns all messages of the queue, because the others wait for the refused one. q may be nil.
func (q *retryQueue) noteBacklog() {
	if q == nil {
		return
	}
	q.mu.Lock()
	waiting := slices.Clone(q.messages)
	q.mu.Unlock()
	for _, f := range waiting {
		if caller, isEarly := f.sender.(EarlyCaller); !f.behindJobs.Swap(true) && isEarly && f.m.IsRequest() {
			caller.WaitsBehindJobs(f.m.Counter)
		}
	}
}
