package handler

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing"
)

// testNotices sends to the nodes 2 and 3.
func testNotices(t *testing.T, tasks *sync.WaitGroup, send func(wire.NodeID, []Notice) error) *notices {
	return &notices{
		ctx: t.Context(), others: func() []wire.NodeID { return []wire.NodeID{2, 3} }, apply: func(Notice) {}, send: send, start: tasks.Go,
		open: map[Notice]int{}, waiting: map[wire.NodeID]*noticeBatch{},
	}
}

// A drain returns the messages of many ids at once. One node is far away, and another one does not answer.
func TestEveryNoticeOfADrainReachesASlowNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ids, slow, silent = 5000, 2, 3
		var got sync.Map
		var tasks sync.WaitGroup
		calls := make([]int, silent+1)
		ns := testNotices(t, &tasks, func(to wire.NodeID, some []Notice) error {
			calls[to]++
			if to == silent {
				time.Sleep(noticeWait)
				return errors.New("no answer")
			}
			time.Sleep(noticeWait / 2)
			var received []Notice
			encoded, err := wire.Marshal(some)
			if err = errors.Join(err, wire.Unmarshal(encoded, &received)); err != nil {
				t.Error(err)
			}
			for _, n := range received {
				got.Store(n.Epoch, true)
			}
			return nil
		})
		for epoch := range wire.Epoch(ids) {
			tasks.Go(func() {
				n := Notice{Client: wire.ClientID{ID: "room"}, Epoch: epoch}
				ns.begin(n)
				defer ns.end(n)
				if _, told := got.Load(epoch); !told {
					t.Errorf("the slow node lacks notice %d", epoch)
				}
			})
		}
		tasks.Wait()
		// The first notices, their renewals and their ends are a batch each, and a few come before the others have gathered.
		if calls[slow] > 4*(ids/noticesPerCall+2) || calls[silent] > calls[slow] || len(ns.waiting)+len(ns.open) > 0 {
			t.Errorf("calls by node: %v; %d tasks and %d notices are left", calls, len(ns.waiting), len(ns.open))
		}
	})
}

// The slow node needs longer for one batch than a notice lasts. Every second id only expects a successor.
func TestSlowNodeLetsNoNoticeExpireAtTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ids, slow = 3000, 2
		var tasks sync.WaitGroup
		var atFast, atSelf sync.Map // Notice to the time at which it expires
		note := func(expires *sync.Map, n Notice) {
			if n.Over {
				expires.Delete(Notice{Client: n.Client, Epoch: n.Epoch})
			} else if before, had := expires.Swap(n, time.Now().Add(routing.YieldTime)); had && time.Now().After(before.(time.Time)) {
				t.Errorf("%v had expired before its renewal", n)
			}
		}
		ns := testNotices(t, &tasks, func(to wire.NodeID, some []Notice) error {
			if to == slow {
				time.Sleep(noticeWait * 9 / 10)
				return nil
			}
			for _, n := range some {
				note(&atFast, n)
			}
			return nil
		})
		ns.apply = func(n Notice) { note(&atSelf, n) }
		for i := range ids {
			tasks.Go(func() {
				n := Notice{Client: wire.ClientID{ID: fmt.Sprint("room-", i)}, Epoch: wire.Epoch(i % 2)}
				ns.begin(n)
				time.Sleep(time.Duration(n.Epoch) * 10 * time.Second)
				for _, expires := range []*sync.Map{&atFast, &atSelf} {
					if at, has := expires.Load(n); !has || time.Now().After(at.(time.Time)) {
						t.Errorf("%v has expired before its end", n)
					}
				}
				ns.end(n)
			})
		}
		tasks.Wait()
		for n := range atFast.Range {
			if n.(Notice).Epoch != 0 {
				t.Fatalf("%v was renewed after its end", n)
			}
		}
	})
}
