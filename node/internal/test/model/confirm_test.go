package model

import (
	"context"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
)

// These cases prove a term while another leader is elected. A case says when each voter answers,
// and when a majority of the voters moves to the next term. The real quorum.Confirmer runs every
// case.

// confirmCase is one order of events. Moment 0 is before the round begins, 1 is right after its
// start, 2 is later.
type confirmCase struct {
	voters   []wire.NodeID // the leader is node 1
	electors uint8         // set of the positions of the voters that elect another leader
	elected  int           // when they do
	answers  [5]int        // when each voter reads the question
	stale    uint8         // set of the voters whose answer belongs to an earlier round
}

// confirmMutation breaks the round by changing its inputs.
type confirmMutation uint8

const (
	confirmAsIs confirmMutation = iota
	countsItselfAlways
	takesOldAnswers
)

const confirmLeader wire.NodeID = 1

// confirmed runs one case and tells whether the round proved the term.
func (c *confirmCase) confirmed(t *testing.T, how confirmMutation) bool {
	const term = 7
	at := func(v wire.NodeID) int {
		for i, id := range c.voters {
			if id == v {
				return i
			}
		}
		t.Fatalf("voter %v was asked and is none", v)
		return 0
	}
	group := scriptedGroup{term, c.voters, func(to wire.NodeID, q wire.ConfirmRequest) (wire.ConfirmReply, error) {
		i := at(to)
		// one answer counts as if it were the leader's own
		if how == countsItselfAlways && to == c.voters[0] {
			return wire.ConfirmReply{Nonce: q.Nonce, Term: term}, nil
		}
		if c.stale&(1<<i) != 0 {
			reply := wire.ConfirmReply{Nonce: q.Nonce + 1, Term: term}
			if how == takesOldAnswers {
				reply.Nonce = q.Nonce
			}
			return reply, nil
		}
		if c.electors&(1<<i) != 0 && c.elected <= c.answers[i] {
			return wire.ConfirmReply{Nonce: q.Nonce, Term: term + 1}, nil
		}
		return wire.ConfirmReply{Nonce: q.Nonce, Term: term}, nil
	}}
	r := quorum.NewConfirmer(t.Context(), quorum.ConfirmConfig{
		Self: confirmLeader, Group: group, Peers: group, Timeout: 1 << 40, Took: func(time.Duration) {},
	})
	return r.Confirm(t.Context(), term) == nil
}

// scriptedGroup is a Raft group that this node leads, and whose voters answer as the test says.
type scriptedGroup struct {
	term   uint64
	voters []wire.NodeID
	answer func(wire.NodeID, wire.ConfirmRequest) (wire.ConfirmReply, error)
}

func (g scriptedGroup) Term() (uint64, bool)           { return g.term, true }
func (g scriptedGroup) Voters() ([]wire.NodeID, error) { return g.voters, nil }

func (g scriptedGroup) Ask(_ context.Context, to wire.NodeID, _ wire.CallKind, request, reply any) (err error) {
	*reply.(*wire.ConfirmReply), err = g.answer(to, request.(wire.ConfirmRequest))
	return err
}

// eachConfirmCase calls f with every case of a configuration.
func eachConfirmCase(voters []wire.NodeID, f func(c *confirmCase)) {
	n := len(voters)
	for electors := range uint8(1 << n) {
		if !quorum.IsMajority(count(electors), n) {
			continue
		}
		for elected := range 3 {
			for stale := range uint8(1 << n) {
				for code := range pow(3, n) {
					c := confirmCase{voters: voters, electors: electors, elected: elected, stale: stale}
					rest := code
					for i := range n {
						c.answers[i], rest = rest%3, rest/3
					}
					f(&c)
				}
			}
		}
	}
}

func pow(b, n int) int {
	p := 1
	for range n {
		p *= b
	}
	return p
}

// wrong tells whether the round proved the term although another leader was elected before the
// round began.
func (c *confirmCase) wrong(t *testing.T, how confirmMutation) bool {
	if c.elected != 0 {
		return false
	}
	for i, v := range c.voters {
		if v == confirmLeader && c.electors&(1<<i) != 0 {
			return false // the leader itself voted for the other, so it knows
		}
	}
	return c.confirmed(t, how)
}

func confirmConfigs() map[string][]wire.NodeID {
	return map[string][]wire.NodeID{
		"three voters":                   {1, 2, 3},
		"a leader that is no voter":      {2, 3, 4},
		"two voters":                     {1, 2},
		"a leader beside two voters":     {2, 3},
		"a leader beside a single voter": {2},
	}
}

func TestConfirm(t *testing.T) {
	for name, voters := range confirmConfigs() {
		t.Run(name, func(t *testing.T) {
			proved := 0
			eachConfirmCase(voters, func(c *confirmCase) {
				if c.wrong(t, confirmAsIs) {
					t.Fatalf("a deposed term was confirmed: %+v", *c)
				}
				if c.elected == 2 && c.stale == 0 && c.answers == ([5]int{0: 1, 1: min(1, len(voters)-1), 2: max(0, min(1, len(voters)-2))}) && c.confirmed(t, confirmAsIs) {
					proved++
				}
			})
			if proved == 0 {
				t.Error("a term without a rival is not confirmed")
			}
			for _, how := range []confirmMutation{countsItselfAlways, takesOldAnswers} {
				if how == countsItselfAlways && (voters[0] == confirmLeader || len(voters)%2 == 0) || len(voters) == 2 && voters[0] == confirmLeader {
					continue // one more answer makes no majority here
				}
				found := false
				eachConfirmCase(voters, func(c *confirmCase) { found = found || c.wrong(t, how) })
				if !found {
					t.Errorf("mutation %d is not noticed", how)
				}
			}
		})
	}
}
