package heartbeat

import (
	"testing"

	"imroute/mesh/wire"
)

func TestOnlyLiveStreamsGetHeartbeats(t *testing.T) {
	all := NewStreams()
	for seq, claim := range map[uint64]string{1: wire.ClaimWon, 2: wire.ClaimHeld} {
		all.Opening(&wire.Frame{ID: seq})
		all.Answered(seq, &wire.Outcome{Code: wire.Stored, Seq: seq, Claim: claim})
	}
	if due := all.Due(interval); len(due) != 1 || due[0].Seq != 1 {
		t.Errorf("before any piece, %v are due", due)
	}
	if due := all.Due(interval / 2); len(due) != 0 {
		t.Errorf("%v are due too early", due)
	}
	for range 2 * missedPieces {
		all.Piece(&wire.Frame{Seq: 3})
	}
	if due := all.Due(interval); len(due) != 1 || due[0].Seq != 3 {
		t.Errorf("after stream 1 was given up, %v are due", due)
	}
}
