package store

import "imroute/node/internal/transport/handover"

// An op of a few bytes can make the store read, copy or delete a value of a megabyte. So the payloads of a batch do not
// bound its work.

// MaxTouched is how many bytes of such values a batch should touch.
const MaxTouched = 16 << 20

// Touched returns how many stored bytes an op may read or replace.
func Touched(o *Op) int {
	switch o.Kind {
	case LoadState:
		return handover.MaxState
	case FenceState: // it only reads
		return handover.MaxState / 4
	case DropIDRow:
		if mayBeLarge(o.Payload) {
			return handover.MaxState / 4
		}
	case SaveState, ClearState, Commit, ExpireIDRows, ReplaceState, Count:
		return int(min(o.Seq, MaxTouched))
	}
	return 0
}

// FreesSpace reports whether an op that needs space deletes a state, finishes a job, or gives back much more than it takes. A
// full store takes it, or a handler that always commits could neither delete its state nor work off its jobs.
func FreesSpace(o *Op) bool {
	const (
		shortReply  = 1 << 10      // its receipt expires
		smallGrowth = MessageBytes // which the row of a job makes up for
	)
	if o.Kind == ReplaceState {
		return len(o.Payload) <= Touched(o)
	}
	if o.Kind != SaveState && o.Kind != Commit {
		return false
	}
	if Touched(o) > 2*((1+o.Parts)*MessageBytes+len(o.Payload)) {
		return true
	}
	s := savingOf(o)
	takes := len(s.Value)
	for _, part := range PartsOf(o) {
		takes += mostBytes(&part)
	}
	deletes := Touched(o) > 0 && len(o.Payload) <= shortReply && takes == 0
	return deletes || o.Kind == Commit && s.Receipt != nil && s.Receipt.At != 0 && takes <= Touched(o)+smallGrowth
}
