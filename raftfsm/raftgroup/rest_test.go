package raftgroup

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// restRig is a leader's transport in term 3, whose follower has confirmed the whole log as committed.
type restRig struct {
	*transport
	request raft.AppendEntriesRequest
}

const restPeer = raft.ServerAddress("follower")

func newRestRig(t *testing.T) *restRig {
	r := &restRig{
		transport: newTransport(Config{Local: 1, Layer: newHub().layer(1)}.withDefaults()),
		request:   raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 7, PrevLogTerm: 3, LeaderCommitIndex: 7},
	}
	t.Cleanup(func() { _ = r.Close() })
	r.leader = new(atomic.Pointer[published])
	r.leader.Store(&published{Leading: true, Term: 3, changed: make(chan struct{})})
	r.logGrows(7)
	r.followers[restPeer] = progress{term: 3, has: 7, lastLog: 7, settled: true, answered: time.Now()}
	return r
}

func TestRestEnds(t *testing.T) {
	answer := func(resp raft.AppendEntriesResponse, err error) func(*restRig) {
		return func(r *restRig) { r.noteContact(restPeer, 3, &resp, err) }
	}
	healthy := raft.AppendEntriesResponse{Term: 3, LastLog: 7, Success: true}
	for name, c := range map[string]struct {
		event   func(*restRig)
		dropped bool
	}{
		"a new entry": {event: func(r *restRig) { r.logGrows(8) }, dropped: true},
		"a new entry for a silent follower": {event: func(r *restRig) {
			time.Sleep(r.heartbeat / 2)
			r.logGrows(8)
		}},
		"a broken stream":  {event: answer(healthy, errors.New("reset"))},
		"a later term":     {event: answer(raft.AppendEntriesResponse{Term: 4, LastLog: 7}, nil)},
		"a shorter log":    {event: answer(raft.AppendEntriesResponse{Term: 3, LastLog: 5, Success: true}, nil)},
		"stepping down":    {event: func(r *restRig) { close(r.leader.Load().changed) }},
		"closing":          {event: func(r *restRig) { _ = r.Close() }},
		"the longest rest": {event: func(r *restRig) { time.Sleep(longestRest * r.heartbeat) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRestRig(t)
				dropped := make(chan bool, 1)
				go func() { dropped <- r.rest(restPeer, &r.request) }()
				synctest.Wait()
				answer(healthy, nil)(r)
				if synctest.Wait(); len(dropped) > 0 {
					t.Fatal("the request was not held back")
				}
				c.event(r)
				if synctest.Wait(); len(dropped) == 0 {
					t.Fatal("the request is still held back")
				}
				if got := <-dropped; got != c.dropped {
					t.Errorf("dropped: %t, want %t", got, c.dropped)
				}
			})
		})
	}
}

func TestNewsIsNeverHeldBack(t *testing.T) {
	for name, change := range map[string]func(*restRig){
		"entries":         func(r *restRig) { r.request.Entries = []*raft.Log{{Index: 8}} },
		"a longer log":    func(r *restRig) { r.logGrows(8) },
		"a commit":        func(r *restRig) { r.followers[restPeer] = progress{term: 3, has: 7} },
		"a new term":      func(r *restRig) { r.followers[restPeer] = progress{term: 2, has: 7, settled: true} },
		"a former leader": func(r *restRig) { r.leader.Store(&published{Term: 3}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, began := newRestRig(t), time.Now()
				change(r)
				if r.rest(restPeer, &r.request) || time.Since(began) > 0 {
					t.Error("the request was held back or dropped")
				}
			})
		})
	}
}
