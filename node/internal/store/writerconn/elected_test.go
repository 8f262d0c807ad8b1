package writerconn

import "testing"

func TestElectionEndsWaitsForFormerWriter(t *testing.T) {
	l := NewClient(t.Context(), ClientConfig{Receiver: &idle{}})
	before, cancel := l.WhileWriter(t.Context(), 1)
	defer cancel()
	if l.Elected(1); before.Err() != nil {
		t.Fatal("a wait for the writer has ended")
	}
	l.Elected(2)
	l.election.confirm(before, 1) // a late welcome
	after, cancel := l.WhileWriter(t.Context(), 1)
	defer cancel()
	if before.Err() == nil || after.Err() == nil {
		t.Error("a wait for the former writer goes on")
	}
}
