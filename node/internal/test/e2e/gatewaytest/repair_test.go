package gatewaytest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
)

// These tests repair ids whose programs go on working, or that an earlier call has left half repaired.

// failAsTold sets the job "never" aside, and keeps the job "later" failing.
func failAsTold(m node.Message) {
	switch text := string(m.Payload); {
	case strings.HasPrefix(text, "never"):
		m.Refuse(client.Permanent(errBank))
	case text == "later":
		m.Refuse(client.RetryAfter(time.Hour, errBank))
	}
}

// The timer rings every few milliseconds, and each id is deleted at another point of that cycle.
func TestDeletedTimerStaysDeleted(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		s.Must(s.nodes[1].Declare(s.Ctx, node.Kind{Pattern: "job-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
			_, err := h.Load(ctx)
			return node.Handler{Message: func(m node.Message) {
				next := outgoing(client.ToClient(h.ID().ID), "ring", client.Schedule("ring", time.Now().Add(time.Millisecond)))
				_ = h.Commit(m, []byte("7"), nil, next) // the deletion refuses the last one
			}}, err
		}}))
		for i := range 20 {
			id := fmt.Sprint("job-", i)
			s.store(s.nodes[0], id, "ring")
			time.Sleep(time.Second + time.Duration(i)*13*time.Millisecond)
			deleted, err := s.API(s.nodes[0]).DeleteID(s.Ctx, "", id)
			s.Must(err)
			s.wantPrinted("the deletion has found a state and work", deleted.State && deleted.Jobs+deleted.Schedules > 0, "true")
		}
		time.Sleep(5 * time.Second)
		s.awaitFigures("job-* 1 0 0 0 0 0 0 0")
	})
}

func TestShorterKindInheritsJobs(t *testing.T) {
	for _, running := range []bool{true, false} {
		t.Run(fmt.Sprint("running=", running), func(t *testing.T) {
			withSite(t, func(_ *testing.T, s *site) {
				api, log, g := s.API(s.nodes[0]), &commandLog{site: s}, s.guestAt(s.nodes[1])
				s.Must(g.Declare(s.Ctx, log.kind(nil)))
				_, err := api.AddKind(s.Ctx, "job-mail-*")
				s.Must(err)
				s.store(s.nodes[0], "job-mail-1", "mail")
				member := s.hold(s.nodes[0], "job-mail-2", node.Handler{})
				s.Must(member.JoinForGood(s.Ctx, "all"), member.Release())
				_, err = s.shops()[0].SendTo(s.Ctx, client.ToGroup("all"), []byte("mail"), client.Keep()) // has no row in a queue
				s.Must(err)
				time.Sleep(5 * time.Second)
				if !running {
					g.Close()
					time.Sleep(5 * time.Second)
				}
				s.Must(api.RemoveKind(s.Ctx, "job-mail-*", true))
				if !running {
					s.Must(s.nodes[2].Declare(s.Ctx, log.kind(nil)))
				}
				log.wantsOnly("mail", "mail")
			})
		})
	}
}

func TestPageOfFailedJobsCountsTheirRows(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		s.Must(s.nodes[1].Declare(s.Ctx, (&commandLog{site: s}).kind(failAsTold)))
		s.store(s.nodes[0], "job-1", "never"+strings.Repeat("x", 600_000), "never"+strings.Repeat("y", 600_000), "never")
		s.awaitFigures("job-* 1 1 0 0 0 0 3 0")
		page, err := s.API(s.nodes[0]).FailedMessages(s.Ctx, admin.FailedSelection{}, "", 100)
		s.Must(err)
		s.wantPrinted("the length of the page, and whether more follow", fmt.Sprint(len(page.Messages), page.Next != ""), "2 true")
	})
}

func TestDiscardSparesWhatWasNotListed(t *testing.T) {
	testcluster.EachStore(t, func(_ *testing.T, c *testcluster.Cluster, withStore func(*node.Config)) {
		s := &site{c, []*node.Node{c.Found("n1", withStore, testcluster.KeepLease)}}
		api := s.API(s.nodes[0])
		discard := func(state, asOf, want string) {
			done, err := api.DiscardJobs(s.Ctx, admin.JobSelection{Kind: "job-*", State: state, AsOf: asOf})
			s.Must(err)
			s.wantPrinted("the discarded jobs", done.Count, want)
		}
		s.addKind()
		s.store(s.nodes[0], "job-1", "later", "never")
		s.store(s.nodes[0], "job-2", "never")
		listed, err := api.Jobs(s.Ctx, admin.JobQuery{})
		s.Must(err)
		s.store(s.nodes[0], "job-3", "later")
		time.Sleep(10 * time.Millisecond) // times of failures have milliseconds
		s.Must(s.nodes[0].Declare(s.Ctx, (&commandLog{site: s}).kind(failAsTold)))
		s.awaitFailed("job-2 set_aside 1", "job-1 retrying 1", "job-3 retrying 1")

		discard(admin.JobsFailed, listed.AsOf, "0")
		discard(admin.JobsAll, listed.AsOf, "3")
		s.store(s.nodes[0], "job-3", "never")
		discard(admin.JobsFailed, "", "1")
		s.awaitFailed("job-3 set_aside 1")
		_, err = api.RetryJobs(s.Ctx, admin.JobSelection{Kind: "job-*", AsOf: "yesterday"})
		s.wantRefusal("a moment that no list has returned", err, admin.StatusBadRequest)
	})
}

func TestHistoryKeyReachesOnlySetAsideJobs(t *testing.T) {
	testcluster.Virtual(t, func(_ *testing.T, c *testcluster.Cluster) {
		s := &site{c, []*node.Node{c.Found("n1", func(cfg *node.Config) { cfg.Dev = false })}}
		s.Must(s.nodes[0].Declare(s.Ctx, (&commandLog{site: s}).kind(failAsTold)))
		s.store(s.nodes[0], "job-1", "never", "later")
		s.awaitFailed("job-1 set_aside 1", "job-1 retrying 1")
		historian, of := s.withKey("history", nil), admin.FailedSelection{Client: "job-1"}
		discarded, errDiscard := historian.DiscardFailed(s.Ctx, of)
		retried, errRetry := historian.RetryFailed(s.Ctx, of)
		byAdmin, errAdmin := s.withKey("admin", nil).DiscardFailed(s.Ctx, of)
		s.Must(errDiscard, errRetry, errAdmin)
		s.wantPrinted("the counts", fmt.Sprint(discarded.Count, retried.Count, byAdmin.Count), "1 0 1")
	})
}

// The first attempt has written the state, and its node has died before the release.
func TestRepeatedReplacementReleasesOnlyItsID(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		api := s.API(s.nodes[0])
		cart, list := s.saved(s.nodes[1], "ann/cart", "7"), s.saved(s.nodes[1], "ann/list", "7")
		read, err := api.State(s.Ctx, "ann/cart")
		s.Must(err)
		_, err = s.nodes[0].Parts().Coordinator.DoAll(s.Ctx, time.Minute, store.Replacement{Value: []byte("8"), Next: 1, Replaces: 1}.Op(cart.ID()))
		s.Must(err)
		_, err = api.ReplaceState(s.Ctx, "ann/cart", []byte("8"), admin.ReplaceStateOptions{IfVersion: &read.Version})
		s.wantRefusal("the repeat", err, admin.StatusVersionMismatch)
		s.expectKicked(cart)
		_, err = api.DeleteID(s.Ctx, "", "ann/cart")
		s.Must(err)
		s.expectHeld(list)
	})
}
