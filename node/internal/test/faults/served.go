package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// Errand is one message that its sender retries until the time-out. Each retry is a new message
// with the remaining time. An errand therefore fails only if no retry succeeded.
type Errand struct {
	From, To     string
	Timeout      time.Duration
	Call, Return time.Duration
	Tries        int
	Code         wire.Code // result of the last attempt
	GivenUp      bool      // the sender was closed first
}

// Span is a period in which operators ran only planned operations.
type Span struct{ From, To time.Duration }

// errandPause is the average pause between two attempts.
const errandPause = 30 * time.Millisecond

// courier runs a client that makes one errand after another. Nobody kicks or replaces this
// client. The client stays on its node until a fault ends the connection.
func (w *Workload) courier(i int) {
	a := &actor{w: w, name: fmt.Sprintf("courier%d", i), random: rand.New(rand.NewPCG(w.c.Seed, uint64(i)+5000)), home: i % len(w.c.Nodes)}
	defer a.leave()
	for w.ctx.Err() == nil {
		if !a.loggedIn(false) {
			continue
		}
		a.errand(w.clients[a.random.IntN(len(w.clients))])
		w.rest(a.random, w.o.Pause)
	}
}

func (a *actor) errand(to string) {
	e := Errand{From: a.name, To: to, Timeout: a.w.o.Timeout, Call: Now()}
	for {
		left := e.Timeout - (Now() - e.Call)
		if left <= 0 && e.Tries > 0 {
			break
		}
		e.Tries++
		r, closed := a.try(to, max(left, time.Millisecond))
		if e.Code = r.Code; e.Code == wire.Delivered {
			break
		}
		if e.GivenUp = closed || a.w.ctx.Err() != nil; e.GivenUp {
			break
		}
		a.w.rest(a.random, errandPause)
	}
	a.w.c.history.note(func(s *Snapshot, now time.Duration) {
		e.Return = now
		s.Errands = append(s.Errands, e)
	})
}

// try sends one message and waits for the outcome. The history records it like any other send.
func (a *actor) try(to string, timeout time.Duration) (r client.Result, closed bool) {
	answer := make(chan client.Result, 1)
	if err := a.post(to, wire.AckClient, timeout, func(r client.Result) { answer <- r }); err != nil {
		return client.Result{Code: wire.Unavailable}, !errors.Is(err, client.ErrOverloaded)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout+answerSlack)
	defer cancel()
	select {
	case r = <-answer:
		return r, errors.Is(r.Err(), client.ErrClosed)
	case <-ctx.Done(): // checkAnswered reports the missing outcome
		return client.Result{Code: wire.Timeout}, false
	}
}

// seenLate is the longest delay between the end of a session in the cluster and in its SDK.
const seenLate = 250 * time.Millisecond

// reachable is the time that a recipient must stay on one node for a retry to succeed. A change
// of leader takes less than this time.
const reachable = 3 * time.Second

// checkServed (G8, and the promises of drain and leave): during planned operations, a send does
// not fail if its recipient stays on one node for the whole send. An errand does not fail if its
// recipient stays long enough on any one node.
func checkServed(e *Evidence) []string {
	orderly := func(from, to time.Duration) bool {
		for _, s := range e.History.Orderly {
			if from >= s.From && to <= s.To {
				return true
			}
		}
		return false
	}
	at := map[string][]stay{}
	for i := range e.History.SDKs {
		at[e.History.SDKs[i].Client] = append(at[e.History.SDKs[i].Client], stays(&e.History.SDKs[i], e.History.Ended)...)
	}
	var out []string
	for _, s := range e.History.Sends {
		if s.Ack == wire.AckNone || s.Return == 0 || s.GivenUp || s.Code == wire.Delivered || s.Code == wire.Overloaded || s.Return-s.Call < 0 || !orderly(s.Call, s.Return) {
			continue
		}
		if s.Timeout < reachable || s.To == phone || s.From == phone {
			continue // the time that an errand has left, or a line that breaks in silence
		}
		if s.SDK >= 0 && s.SDK < len(e.History.SDKs) && endedForGood(&e.History.SDKs[s.SDK], s.Return) {
			continue
		}
		for _, v := range at[s.To] {
			if v.from <= s.Call && v.to >= s.Return+seenLate {
				out = append(out, fmt.Sprintf("%v from %s to %s failed after %v (%s: %s) although the recipient stayed on %s (epoch %d)", s.ID, s.From, s.To, s.Return-s.Call, s.Code, s.Text, v.node, v.epoch))
				break
			}
		}
	}
	for _, d := range e.History.Errands {
		if d.Code == wire.Delivered || d.GivenUp || !orderly(d.Call, d.Return) {
			continue
		}
		for _, v := range at[d.To] {
			if there := min(v.to, d.Return) - max(v.from, d.Call); there >= reachable {
				out = append(out, fmt.Sprintf("%s did not reach %s within %v and %d attempts (%s), although the recipient was on %s for %v", d.From, d.To, d.Timeout, d.Tries, d.Code, v.node, there))
				break
			}
		}
	}
	return out
}

// endedForGood reports whether the cluster ended an SDK's session by about the time by, for
// example with a kick. Such an SDK stops waiting for outcomes.
func endedForGood(s *SDK, by time.Duration) bool {
	for _, st := range s.States {
		if !st.Connected && st.Code.Class() == wire.Final && st.At <= by+seenLate {
			return true
		}
	}
	return false
}

// errands summarizes the errands of a run for a human reader.
func errands(e *Evidence) string {
	served, again, failed := 0, 0, 0
	var longest time.Duration
	for _, d := range e.History.Errands {
		switch {
		case d.Code == wire.Delivered && d.Tries == 1:
			served++
		case d.Code == wire.Delivered:
			again++
		case !d.GivenUp:
			failed++
		}
		if d.Code == wire.Delivered {
			longest = max(longest, d.Return-d.Call)
		}
	}
	return fmt.Sprintf("errands: %d served at once, %d by retries, %d failed, the slowest served one took %v", served, again, failed, longest.Round(time.Millisecond))
}

// stay is the period of one session of an SDK.
type stay struct {
	node     string
	epoch    wire.Epoch
	from, to time.Duration
}

func stays(s *SDK, ended time.Duration) []stay {
	var out []stay
	var now *stay
	end := func(at time.Duration) {
		if now != nil {
			now.to = at
			out = append(out, *now)
			now = nil
		}
	}
	for _, st := range s.States {
		end(st.At)
		if st.Connected {
			now = &stay{node: st.Node, epoch: st.Epoch, from: st.At}
		}
	}
	if s.Closed != 0 {
		ended = min(ended, s.Closed)
	}
	end(ended)
	return out
}
