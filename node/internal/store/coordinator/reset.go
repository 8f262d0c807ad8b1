package coordinator

import (
	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// resets says how a client deals with a void position. It is owned by the goroutine that catches
// up.
type resets struct {
	known  bool     // the client knows the reset frame
	afresh bool     // after a reset it wants all conversations again
	void   store.At // the position that was void last; the client has been told
}

func resetsOf(sync *wire.Frame) resets {
	return resets{known: sync.Keep != 0, afresh: sync.Keep != 0 && sync.First != 0}
}

const aheadText = "the position in sync is ahead of the stored conversations, which were wiped or set back: forget it, and sync without one"

// reset handles a position that is no number of this store. It returns true if the reader starts
// afresh, and so must ask again.
//
// Clients drop changes up to their position. Below the store's numbers that loses no new message,
// so a client may continue from there. One that is ahead and cannot be told is closed.
func (r *Reader) reset(since, last store.At) (again bool, err error) {
	ahead := since > last
	switch {
	case ahead && !r.resets.known:
		r.s.Close(wire.Gone, aheadText)
		return false, errEnded
	case !r.resets.known, !ahead && since == r.resets.void:
		return false, nil
	case !ahead && !r.resets.afresh:
		r.resets.void = since
		return false, r.sendReset(since)
	}
	r.mu.Lock()
	r.at, r.missed = 0, true
	r.mu.Unlock()
	r.whole, r.fresh = 0, true
	return true, r.sendReset(0)
}

// sendReset tells the client that its position is void, and after which number changes follow.
func (r *Reader) sendReset(at store.At) error {
	if r.queue(&wire.Frame{Type: wire.TypeReset, At: uint64(at)}) != wire.None {
		return errEnded
	}
	return nil
}
