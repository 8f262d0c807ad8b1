package quorum

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// Confirmer proves that this node still led its term when a round began. In a round, a majority of
// the voters confirm that this is still their current term. So no newer leader was elected before
// the round began.
//
// VerifyLeader of hashicorp/raft is not sufficient: it may count acknowledgements of requests that
// were sent before the question. Methods are safe for concurrent use.
type Confirmer struct {
	cfg    ConfirmConfig
	rounds *rounds[struct{}, uint64]
}

// ConfirmConfig has the settings of a Confirmer. Every field is required.
type ConfirmConfig struct {
	Self    wire.NodeID
	Group   Group
	Peers   Peers
	Call    wire.CallKind       // asks a voter for its term in Group
	Timeout time.Duration       // of one round; a few times as long while the node goes on leading
	Took    func(time.Duration) // observes the duration of each successful round
}

// Group is a Raft group as its leader sees it.
type Group interface {
	Term() (term uint64, ok bool)   // ok: this node leads term and has passed its barrier
	Voters() ([]wire.NodeID, error) // of the latest Raft configuration
}

// Peers calls other nodes; *Client implements it.
type Peers interface {
	Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, request, reply any) error
}

// NewConfirmer returns a confirmer whose rounds end with ctx.
func NewConfirmer(ctx context.Context, cfg ConfirmConfig) *Confirmer {
	c := &Confirmer{cfg: cfg}
	c.rounds = newRounds(ctx, func(ctx context.Context, qs []struct{}) ([]uint64, error) {
		term, err := c.round(ctx)
		return slices.Repeat([]uint64{term}, len(qs)), err
	})
	return c
}

// Wait returns when no round runs any more. The context given to NewConfirmer must have ended.
func (c *Confirmer) Wait() { c.rounds.wait() }

// Confirm returns nil once a round that began after the call has proved term. It returns
// ErrNotLeader if this node does not lead that term.
func (c *Confirmer) Confirm(ctx context.Context, term uint64) error {
	proved, err := c.rounds.do(ctx, struct{}{})
	if err != nil {
		return err
	}
	if proved != term {
		return ErrNotLeader
	}
	return nil
}

// patientTimes Timeout is the longest round. If Raft still hears from a majority, the voters are only slow, and
// a new round would be no faster.
const patientTimes = 4

func (c *Confirmer) round(ctx context.Context) (uint64, error) {
	term, ok := c.cfg.Group.Term()
	if !ok {
		return 0, ErrNotLeader
	}
	voters, err := c.cfg.Group.Voters()
	if err != nil {
		return 0, fmt.Errorf("reading the voters: %w", err)
	}
	started := time.Now()
	if err := c.ConfirmBy(ctx, term, voters); err != nil {
		return 0, err
	}
	c.cfg.Took(time.Since(started))
	return term, nil
}

// ConfirmWithout returns nil if id is no voter, or once a majority of the other voters has confirmed term.
//
// Call it right before a vote is taken away. Raft counts by the new voters from the moment a change is proposed, so without
// their majority the change can be neither committed nor taken back. Earlier answers do not show that majority: asking all
// nodes takes seconds if one is dead, and another may die meanwhile.
func (c *Confirmer) ConfirmWithout(ctx context.Context, term uint64, id wire.NodeID) error {
	voters, err := c.cfg.Group.Voters()
	if err != nil {
		return fmt.Errorf("reading the voters: %w", err)
	}
	i := slices.Index(voters, id)
	if i < 0 {
		return nil
	}
	if err := c.ConfirmBy(ctx, term, slices.Concat(voters[:i], voters[i+1:])); err != nil {
		return fmt.Errorf("without its vote: %w", err)
	}
	return nil
}

// ConfirmBy asks these nodes now, and returns nil once a majority of them has confirmed term.
func (c *Confirmer) ConfirmBy(ctx context.Context, term uint64, voters []wire.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, patientTimes*c.cfg.Timeout)
	late := time.NewTicker(c.cfg.Timeout)
	defer late.Stop()
	var asked sync.WaitGroup
	defer asked.Wait() // runs after cancel, so the calls end at once
	defer cancel()
	nonce := wire.NewID()
	votes := make(chan bool, len(voters))
	for _, v := range voters {
		if v == c.cfg.Self { // a leader without a vote does not count
			votes <- true
			continue
		}
		asked.Go(func() {
			var reply wire.ConfirmReply
			err := c.cfg.Peers.Ask(ctx, v, c.cfg.Call, wire.ConfirmRequest{Nonce: nonce, Term: term}, &reply)
			votes <- err == nil && Confirms(reply, nonce, term)
		})
	}
	yes := 0
	for no := 0; !IsMajority(yes, len(voters)) && IsMajority(len(voters)-no, len(voters)); {
		select {
		case confirmed := <-votes:
			if confirmed {
				yes++
			} else {
				no++
			}
		case <-late.C:
			if now, ok := c.cfg.Group.Term(); !ok || now != term {
				cancel()
			}
		}
	}
	if !IsMajority(yes, len(voters)) {
		return wire.Errorf(wire.Unavailable,
			"%d of %d voters confirmed term %d: no quorum", yes, len(voters), term)
	}
	return nil
}

// Confirms tells whether a voter's answer belongs to this round and the voter knows no newer term.
func Confirms(r wire.ConfirmReply, nonce, term uint64) bool {
	return r.Nonce == nonce && r.Term == term
}

// IsMajority tells whether n of all voters are a majority.
func IsMajority(n, of int) bool { return n > of/2 }
