package gatewaytest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
)

// refuseBad refuses the messages with the text "bad".
func refuseBad(m node.Message) {
	if string(m.Payload) == "bad" {
		m.Refuse(errors.New("no such order"))
	}
}

func TestFailingMessageIsRetriedAndSetAside(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		var times []time.Time
		var attempts []int
		handler := log.handler(func(m node.Message) {
			if string(m.Payload) == "bad" {
				times, attempts = append(times, time.Now()), append(attempts, m.Attempt)
			}
			refuseBad(m)
		})
		handler.Sync.MaxAttempts = 4
		s.store(s.nodes[0], "tracker", "1", "bad", "2")
		held := s.hold(s.nodes[1], "tracker", handler)
		log.await(2)
		s.store(s.nodes[2], "tracker", "3")
		s.ask("tracker", "request")
		log.await(5)
		s.Must(held.Release())
		s.hold(s.guestAt(s.nodes[2]), "tracker", handler)
		log.wants("1", "bad", "request", "bad", "bad", "bad", "2", "3")
		if !slices.Equal(attempts, []int{1, 2, 3, 4}) {
			t.Errorf("the attempts are %v", attempts)
		}
		for i, want := range []time.Duration{500 * time.Millisecond, time.Second, 2 * time.Second} {
			if pause := times[i+1].Sub(times[i]); pause < want-time.Millisecond || pause > want+500*time.Millisecond {
				t.Errorf("pause %d lasted %v", i+1, pause)
			}
		}
	})
}

func TestPanicCountsAsAnAttempt(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		kind := log.kind(func(m node.Message) {
			if string(m.Payload) == "bad" {
				panic("on purpose")
			}
		})
		kind.Sync.MaxAttempts = 3
		s.Must(s.nodes[1].Declare(s.Ctx, kind))
		s.store(s.nodes[0], "job-1", "bad", "good")
		log.wants("bad", "bad", "bad", "good")
	})
}

// The store cannot send such a message again, so the node must keep it and the later ones during the pause.
func TestMessageToAVisitedGroupIsRetried(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		shop, log := s.shops()[0], &commandLog{site: s}
		handler := log.handler(refuseBad)
		handler.Sync.MaxAttempts, handler.Groups = 3, []string{"visited"}
		s.hold(s.nodes[1], "tracker", handler)
		for i, text := range []string{"bad", "1", "2", "3"} {
			to := []client.Address{client.ToGroup("visited"), client.ToClient("tracker")}[i%2]
			_, err := shop.SendTo(s.Ctx, to, fmt.Append(nil, text), client.Keep(), storeTimeout)
			s.Must(err)
		}
		log.wants("bad", "bad", "bad", "1", "2", "3")
	})
}

// The store deletes the record of attempts after an hour, although such a message may be unfinished. That is sound only
// because the message cannot come again by then.
func TestMessageToAVisitedGroupDoesNotOutlastItsCount(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		shop := s.shops()[0]
		send := func(text string) {
			_, err := shop.SendTo(s.Ctx, client.ToGroup("visited"), []byte(text), client.Keep(), storeTimeout)
			s.Must(err)
		}
		takeOver := func(at *node.Node, handle func(node.Message)) *commandLog {
			log := &commandLog{site: s}
			handler := log.handler(handle)
			handler.Groups = []string{"visited"}
			s.hold(at, "tracker", handler)
			return log
		}
		first := takeOver(s.nodes[1], refuseBad)
		send("bad")
		first.await(1)
		attempt := make(chan int, 1)
		takeOver(s.nodes[2], func(m node.Message) {
			attempt <- m.Attempt
			panic("on purpose")
		}).wants("bad")
		if got, want := <-attempt, len(first.await(1))+1; got != want {
			t.Errorf("the second holder has made attempt %d, want %d", got, want)
		}

		time.Sleep(75 * time.Second) // in virtual time; a replay list keeps no message for longer
		last := takeOver(s.nodes[2], nil)
		send("later")
		last.wants("later")
	})
}
