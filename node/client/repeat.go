package client

import (
	"fmt"

	"imroute/mesh/wire"
)

// afterRepeat returns the result of a message that more than one session took. A refusal then
// concerns only the last attempt, and a caller who sent the message anew could double it.
func afterRepeat(r Result) Result {
	if !r.Code.IsRefusal() || r.Code == wire.BadRequest { // the first attempt was just as malformed
		return r
	}
	why := inDoubt(&wire.Error{Code: r.Code, Text: r.Text})
	r.Code, r.Text = why.Code, why.Text
	return r
}

// inDoubt replaces the refusal of a repeat.
func inDoubt(refusal error) *wire.Error {
	return &wire.Error{Code: wire.Unknown, Text: fmt.Sprintf("the first attempt got no answer and may have taken effect; the retry was refused (%v)", refusal)}
}

// doubts tells whether the refusal of a repeated control frame leaves its outcome open.
func doubts(f *wire.Frame, code wire.Code) bool {
	switch {
	case f.Type.QueriesStore(), f.Type == wire.TypeBlocked, code == wire.Timeout, code == wire.BadRequest:
		return false
	case f.Type == wire.TypeStop, f.Type == wire.TypeData:
		return code != wire.Gone && code != wire.Forbidden && code != wire.NotAuthor
	case f.Type == wire.TypeAppend: // its Stream repeats it, or fails as a whole
		return false
	case f.Type == wire.TypeRecall, f.Type == wire.TypeEdit: // the message is gone or another user's, whatever came before
		return code != wire.Gone && code != wire.Forbidden
	}
	return true
}

// overwrites tells whether the repeat of a frame could undo a later change.
func overwrites(t wire.Type) bool {
	return !t.QueriesStore() && t != wire.TypeBlocked && t != wire.TypeAppend
}
