package api

import (
	"bytes"
	"testing"

	"imroute/raftfsm"
)

// TestLargestHead: a backup with as many keys and bans as a cluster can have is read again.
func TestLargestHead(t *testing.T) {
	b, err := (&backupHead{APIKeys: make([]raftfsm.APIKey, raftfsm.MaxAPIKeys), Bans: make([]raftfsm.Ban, raftfsm.MaxBans)}).encode()
	if err != nil {
		t.Fatal(err)
	}
	h, err := readHead(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	if len(h.APIKeys) != raftfsm.MaxAPIKeys || len(h.Bans) != raftfsm.MaxBans {
		t.Errorf("%d keys and %d bans", len(h.APIKeys), len(h.Bans))
	}
}
