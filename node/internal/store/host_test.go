package store

import (
	"testing"

	"imroute/raftfsm"
)

// spellings is the Identity of a cluster whose secret has these keys.
type spellings []string

func (s spellings) GuestKeys(yield func([]byte) bool) {
	for _, key := range s {
		if !yield([]byte(key)) {
			return
		}
	}
}

func (spellings) Superseded() bool { return false }

type neverRecovered struct{}

func (neverRecovered) Generation() uint16 { return 0 }

func TestOwnerAfterAnotherSpellingOfTheSecret(t *testing.T) {
	h := &Host{Table: raftfsm.NewFSM(raftfsm.FSMConfig{}), Lineage: neverRecovered{}, Identity: spellings{"bare", "with a line end"}}
	for former, want := range map[string]string{"bare": "bare", "with a line end": "with a line end", "another": "bare"} {
		if got := h.OwnerAfter(Owner{Cluster: 7, Secret: ownerSecret([]byte(former))}); got.Secret != ownerSecret([]byte(want)) {
			t.Errorf("after the secret %q, the owner does not have %q", former, want)
		}
	}
}
