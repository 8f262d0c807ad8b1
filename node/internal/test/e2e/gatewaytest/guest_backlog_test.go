package gatewaytest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/internal/test/kit/simnet"
)

// These tests are about a guest whose handler is fast enough to get permits.

const (
	guestRoundTrip = 20 * time.Millisecond
	// withinPermit is the number of a job that such a guest begins with a permit, as it does the next ten.
	withinPermit = "20"
)

// distantGuest returns a guest of the second node that is guestRoundTrip away.
func (s *site) distantGuest() *guest.Guest {
	g := s.guestAt(s.nodes[1])
	path := simnet.Path{Delay: guestRoundTrip / 2}
	s.Net.Set(s.Host("guests"), s.hostOf(s.nodes[1]), path)
	s.Net.Set(s.hostOf(s.nodes[1]), s.Host("guests"), path)
	return g
}

// storeBacklog leaves numbered jobs for an id that has a queue and no holder. Each number is also the job's key.
func (s *site) storeBacklog(id string, count int) (texts []string) {
	s.Must(s.hold(s.nodes[0], id, node.Handler{Sync: &node.Sync{}, Message: func(node.Message) {}}).Release())
	for i := range count {
		texts = append(texts, strconv.Itoa(i))
	}
	s.storeWithKeys(id, texts...)
	return texts
}

// stallAt returns a function for commandLog.handler that waits in one job, and the function that ends that wait.
func stallAt(t *testing.T, text string) (after func(node.Message), proceed func()) {
	stalled := make(chan struct{})
	proceed = sync.OnceFunc(func() { close(stalled) })
	t.Cleanup(proceed)
	return func(m node.Message) {
		if string(m.Payload) == text {
			<-stalled
		}
	}, proceed
}

func (l *commandLog) awaitText(text string) {
	number, _ := strconv.Atoi(text)
	l.await(number + 1)
}

func TestGuestBacklogNeedsFewRoundTrips(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, want := &commandLog{site: s}, s.storeNumbers("tracker", 0, 1000, s.shops()...)
		g, began := s.distantGuest(), time.Now()
		s.hold(g, "tracker", log.handler(nil))
		log.wants(want...)
		trips := int(time.Since(began) / guestRoundTrip)
		if t.Logf("%d jobs took %d round trips", len(want), trips); trips > len(want)/10 {
			t.Error("that is more than one for ten jobs")
		}
	})
}

func TestStalledGuestGivesItsPermitBack(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, want := &commandLog{site: s}, s.storeBacklog("tracker", 100)
		stall, proceed := stallAt(t, withinPermit)
		s.hold(s.distantGuest(), "tracker", log.handler(stall))
		log.awaitText(withinPermit)
		s.expect("cancelling the next job", resultCode(s.nodes[0].CancelMessage(s.Ctx, "tracker", "21")), wire.OK)
		s.expect("cancelling the running job", resultCode(s.nodes[0].CancelMessage(s.Ctx, "tracker", withinPermit)), wire.Refused)
		proceed()
		log.wants(slices.Delete(want, 21, 22)...)
	})
}

// The guest cannot be asked for its permit, and goes on with it.
func TestPermittedJobsCannotBeCancelled(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		before, after, want := &commandLog{site: s}, &commandLog{site: s}, s.storeBacklog("tracker", 200)
		s.hold(s.distantGuest(), "tracker", before.handler(func(m node.Message) {
			if string(m.Payload) == withinPermit {
				s.Net.CutBetween(s.Host("guests"), s.hostOf(s.nodes[1]))
				time.Sleep(time.Second) // the node would have given a mere reservation back by now
			}
		}))
		before.awaitText("21")
		if err := s.nodes[0].CancelMessage(s.Ctx, "tracker", "21"); err == nil {
			t.Error("a job was cancelled that a handler has received")
		}

		var attempts sync.Map
		s.hold(s.nodes[2], "tracker", after.handler(func(m node.Message) { attempts.Store(string(m.Payload), m.Attempt) }))
		s.awaitStatus("tracker", "199", client.MessageStatus{State: client.MessageDone})
		first, second := before.await(0), after.await(0)
		from := slices.Index(want, second[0])
		before.wants(want[:len(first)]...)
		after.wants(want[from:]...)
		for _, repeated := range first[from:] {
			if attempt, _ := attempts.Load(repeated); attempt != 2 {
				t.Errorf("job %s has run before, and comes again as attempt %v", repeated, attempt)
			}
		}
	})
}

func TestLostGuestUsesNoLimitedAttemptsOfLaterJobs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		before, after := &commandLog{site: s}, &commandLog{site: s}
		s.storeBacklog("tracker", 100)
		limited := before.handler(func(m node.Message) {
			if string(m.Payload) == withinPermit {
				s.Net.CutBetween(s.Host("guests"), s.hostOf(s.nodes[1]))
				<-m.Context().Done()
			}
		})
		limited.Sync = &node.Sync{MaxAttempts: 2}
		s.hold(s.distantGuest(), "tracker", limited)
		before.awaitText(withinPermit)

		s.hold(s.nodes[2], "tracker", after.handler(func(m node.Message) {
			if m.Attempt > 1 && string(m.Payload) != withinPermit {
				t.Errorf("job %s has never begun, and comes as attempt %d", m.Payload, m.Attempt)
			}
		}))
		s.awaitStatus("tracker", "99", client.MessageStatus{State: client.MessageDone})
	})
}

func TestNoPermittedJobOvertakesAFailure(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, want := &commandLog{site: s}, s.storeBacklog("tracker", 200)
		s.hold(s.distantGuest(), "tracker", log.handler(func(m node.Message) {
			switch text := string(m.Payload); {
			case text == withinPermit && m.Attempt == 1:
				m.Refuse(errors.New("not yet"))
			case text == "100":
				m.Refuse(client.Permanent(errors.New("never")))
			case text != withinPermit && m.Attempt != 1:
				t.Errorf("job %s comes as attempt %d", text, m.Attempt)
			}
		}))
		log.wants(slices.Insert(want, 20, withinPermit)...)
		s.awaitStatus("tracker", "100", client.MessageStatus{State: client.MessageFailed, Attempts: 1, Error: "never"})
	})
}

func TestRecallEndsAPermittedJob(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, shop := &commandLog{site: s}, s.shops()[0]
		want := s.storeNumbers("tracker", 0, 100, shop)
		s.hold(s.distantGuest(), "tracker", log.handler(func(m node.Message) {
			if string(m.Payload) == want[20] {
				if err := shop.Recall(s.Ctx, client.ToClient("tracker"), m.Seq+2); err != nil {
					t.Error(err)
				}
				time.Sleep(2 * guestRoundTrip) // the recall reaches the guest, and the handler does not count as stalled yet
			}
		}))
		log.wants(slices.Delete(slices.Clone(want), 22, 23)...)
	})
}

func TestOrderlyMovesWithAPermitUseNoAttempt(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, want := &commandLog{site: s}, s.storeBacklog("tracker", 600)
		handler := log.handler(func(m node.Message) {
			if time.Sleep(2 * time.Millisecond); m.Attempt != 1 {
				t.Errorf("job %s comes as attempt %d", m.Payload, m.Attempt)
			}
		})
		held := s.hold(s.guestAt(s.nodes[1]), "tracker", handler)
		log.await(50)
		s.Must(held.Release())
		s.hold(s.guestAt(s.nodes[2]), "tracker", handler)
		log.await(len(log.await(0)) + 50)
		g, err := s.guestOfAll()
		s.Must(err)
		s.hold(g, "tracker", handler) // a takeover
		log.await(len(log.await(0)) + 20)
		route, err := g.Where(s.Ctx, "tracker")
		s.Must(err)
		s.stopInOrder(s.Named(route.Node)) // a relocation
		log.wants(want...)
	})
}

// When packets change their order, a commit can reach the node before the report that its job has begun.
func TestPermittedJobsCommitOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const jobs, refusedEvery = 200, 10
		counter := committing{after: func(m node.Message) {
			if number, err := strconv.Atoi(string(m.Payload)); err == nil && number%refusedEvery == refusedEvery-1 {
				m.Refuse(errors.New("too late"))
			}
		}}
		former := s.guestAt(s.nodes[0])
		s.Must(former.Declare(s.Ctx, counter.kind()))
		former.Close()
		for i := range jobs {
			s.storeWithKeys("counter-1", strconv.Itoa(i))
		}
		g := s.guestAt(s.nodes[1])
		s.Net.Set(s.Host("guests"), s.hostOf(s.nodes[1]), simnet.Path{Jitter: time.Millisecond})
		s.Must(g.Declare(s.Ctx, counter.kind()))
		for i := refusedEvery - 1; i < jobs; i += refusedEvery {
			s.awaitStatus("counter-1", strconv.Itoa(i), client.MessageStatus{State: client.MessageFailed, Attempts: 1, Error: "after its commit: too late"})
		}
		s.wantCount(s.nodes[0], "counter-1", fmt.Sprint(jobs+1))
		s.Must(isCount(int(counter.handled.Load()), jobs+1))
	})
}

func TestGuestSavesInOneRoundTrip(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const saves = 20
		h := s.hold(s.distantGuest(), "room", node.Handler{})
		s.Must(h.Save(s.Ctx, []byte("the first one also loads")))
		began := time.Now()
		for i := range saves {
			s.Must(h.Save(s.Ctx, []byte(strconv.Itoa(i))))
		}
		if each := time.Since(began) / saves; each >= 2*guestRoundTrip {
			t.Errorf("a save takes %v, with a round trip of %v", each, guestRoundTrip)
		}
		s.wantState(h, []byte(strconv.Itoa(saves-1)))
	})
}
