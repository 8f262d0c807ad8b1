package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestOnlyLiveStreamsGetHeartbeats(t *testing.T) {
	all := newHeartbeats()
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

// beat offers the heartbeat of stream seq in frame id.
func beat(all *heartbeats, seq, id uint64, now time.Duration) (free bool) {
	return all.Free(all.Piece(&wire.Frame{Seq: seq}), id, now)
}

func TestHeartbeatsOfOpenStreamsAreFree(t *testing.T) {
	all, id := newHeartbeats(), uint64(0)
	for second := range 5 { // as after a reconnect, nothing is known of the streams
		for seq := range uint64(10 * maxTrials) {
			now := time.Duration(second) * time.Second
			if id += 2; !beat(all, seq, id, now) || beat(all, seq, id+1, now) {
				t.Fatalf("second %d: stream %d does not get exactly one free heartbeat", second, seq)
			}
			all.Answered(id, &wire.Outcome{Code: wire.OK})
		}
	}
}

func TestHeartbeatsForOtherMessagesCount(t *testing.T) {
	all := newHeartbeats()
	all.Opening(&wire.Frame{ID: 1})
	all.Answered(1, &wire.Outcome{Code: wire.Stored, Seq: 1})
	free := 0
	for id := range uint64(maxTrials + 2) {
		if beat(all, 2, 10+id, time.Duration(id)*time.Second) {
			free++
			all.Answered(10+id, &wire.Outcome{Code: wire.Gone})
		}
		all.Piece(&wire.Frame{Seq: 1})
	}
	if free != maxTrials || !beat(all, 1, 2, 0) {
		t.Errorf("%d refused heartbeats were free, want %d; or that of the open stream is not", free, maxTrials)
	}
}
