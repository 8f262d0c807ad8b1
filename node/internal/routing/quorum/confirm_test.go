package quorum

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// scriptedGroup is a Raft group as node 1 sees it.
type scriptedGroup struct {
	term   func() (uint64, bool)
	voters func() ([]wire.NodeID, error)
	answer func(context.Context, wire.NodeID, wire.ConfirmRequest) (wire.ConfirmReply, error)
}

func (g scriptedGroup) Term() (uint64, bool)           { return g.term() }
func (g scriptedGroup) Voters() ([]wire.NodeID, error) { return g.voters() }

func (g scriptedGroup) Ask(ctx context.Context, to wire.NodeID, _ wire.CallKind, request, reply any) (err error) {
	*reply.(*wire.ConfirmReply), err = g.answer(ctx, to, request.(wire.ConfirmRequest))
	return err
}

func newConfirmer(ctx context.Context, g scriptedGroup) *Confirmer {
	return NewConfirmer(ctx, ConfirmConfig{Self: 1, Group: g, Peers: g, Timeout: time.Second, Took: func(time.Duration) {}})
}

// A question must not be settled by answers from an earlier round, because a newer leader may have
// been elected in between.
func TestConfirmJoinsTheNextRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const led = 7
		var voters atomic.Uint64 // their term
		voters.Store(led)
		ctx, cancel := context.WithCancel(t.Context())
		c := newConfirmer(ctx, scriptedGroup{
			term:   func() (uint64, bool) { return led, true },
			voters: func() ([]wire.NodeID, error) { return []wire.NodeID{1, 2, 3}, nil },
			answer: func(ctx context.Context, _ wire.NodeID, q wire.ConfirmRequest) (wire.ConfirmReply, error) {
				reply := wire.ConfirmReply{Nonce: q.Nonce, Term: voters.Load()}
				clock.Sleep(ctx, 500*time.Millisecond) // the way back
				return reply, nil
			},
		})
		defer c.Wait()
		defer cancel()
		before, after := make(chan error, 1), make(chan error, 1)
		go func() { before <- c.Confirm(ctx, led) }()
		synctest.Wait()
		voters.Store(led + 1)
		go func() { after <- c.Confirm(ctx, led) }()
		if err := <-before; err != nil {
			t.Errorf("asked when it still led: %v", err)
		}
		var e *wire.Error
		if err := <-after; err == nil || !errors.As(err, &e) || e.Code != wire.Unavailable {
			t.Errorf("asked when a newer term had begun: %v, want no quorum", err)
		}
	})
}

func TestConfirmer(t *testing.T) {
	const self wire.NodeID = 1
	yes := func(q wire.ConfirmRequest) (wire.ConfirmReply, error) {
		return wire.ConfirmReply(q), nil
	}
	newer := func(q wire.ConfirmRequest) (wire.ConfirmReply, error) {
		return wire.ConfirmReply{Nonce: q.Nonce, Term: q.Term + 1}, nil
	}
	older := func(q wire.ConfirmRequest) (wire.ConfirmReply, error) {
		return wire.ConfirmReply{Nonce: q.Nonce + 1, Term: q.Term}, nil
	}
	down := func(wire.ConfirmRequest) (wire.ConfirmReply, error) { return wire.ConfirmReply{}, errors.New("down") }
	type voter = func(wire.ConfirmRequest) (wire.ConfirmReply, error)
	var hangs voter // never answers
	for _, c := range []struct {
		name   string
		self   bool // the leader is a voter
		others []voter
		want   wire.Code
	}{
		{"alone", true, nil, wire.OK},
		{"all", true, []voter{yes, yes}, wire.OK},
		{"one down", true, []voter{yes, down}, wire.OK},
		{"one hangs", true, []voter{hangs, yes}, wire.OK},
		{"two down", true, []voter{down, down}, wire.Unavailable},
		{"two hang", true, []voter{hangs, hangs}, wire.Unavailable},
		{"a newer term", true, []voter{newer, newer}, wire.Unavailable},
		{"answers of another round", true, []voter{older, older}, wire.Unavailable},
		{"two of four are no majority", true, []voter{yes, down, down}, wire.Unavailable},
		{"the leader is no voter and does not count", false, []voter{yes, down}, wire.Unavailable},
		{"the leader is no voter, all say yes", false, []voter{yes, yes}, wire.OK},
		{"no voters", false, nil, wire.Unavailable},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, end := context.WithCancel(t.Context())
				leads := true
				cf := newConfirmer(ctx, scriptedGroup{
					term: func() (uint64, bool) { return 7, leads },
					voters: func() (ids []wire.NodeID, _ error) {
						if c.self {
							ids = append(ids, self)
						}
						for i := range c.others {
							ids = append(ids, wire.NodeID(i+2))
						}
						return ids, nil
					},
					answer: func(ctx context.Context, to wire.NodeID, q wire.ConfirmRequest) (wire.ConfirmReply, error) {
						if to == self {
							t.Error("asked itself")
						}
						if f := c.others[to-2]; f != nil {
							return f(q)
						}
						<-ctx.Done()
						return wire.ConfirmReply{}, ctx.Err()
					},
				})
				start := time.Now()
				err := cf.Confirm(ctx, 7)
				if got := codeOf(err); got != c.want {
					t.Errorf("got %v (%v), want %v", got, err, c.want)
				}
				if took := time.Since(start); took > patientTimes*time.Second {
					t.Errorf("took %v, longer than a round may", took)
				}
				if c.want == wire.OK {
					if err := cf.Confirm(ctx, 6); !errors.Is(err, ErrNotLeader) {
						t.Errorf("a former term was confirmed: %v", err)
					}
				}
				leads = false
				if err := cf.Confirm(ctx, 7); !errors.Is(err, ErrNotLeader) {
					t.Errorf("confirmed without leading: %v", err)
				}
				end()
				cf.Wait()
			})
		})
	}
}

func TestSlowVotersCountWhileTheNodeLeads(t *testing.T) {
	for leadsFor, want := range map[time.Duration]wire.Code{time.Hour: wire.OK, time.Second / 2: wire.Unavailable} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			began := time.Now()
			c := newConfirmer(ctx, scriptedGroup{
				term:   func() (uint64, bool) { return 7, time.Since(began) < leadsFor },
				voters: func() ([]wire.NodeID, error) { return []wire.NodeID{1, 2, 3}, nil },
				answer: func(ctx context.Context, _ wire.NodeID, q wire.ConfirmRequest) (wire.ConfirmReply, error) {
					clock.Sleep(ctx, 1500*time.Millisecond)
					return wire.ConfirmReply(q), ctx.Err()
				},
			})
			defer c.Wait()
			defer cancel()
			if err := c.Confirm(ctx, 7); codeOf(err) != want {
				t.Errorf("leading for %s: %v, want %s", leadsFor, err, want)
			}
		})
	}
}
