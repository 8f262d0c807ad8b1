package handler

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// A drain returns the messages of many ids at once. One node is far away, and another one does not answer.
func TestEveryNoticeOfADrainReachesASlowNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ids, slow, silent = 5000, 2, 3
		var got sync.Map
		var tasks sync.WaitGroup
		calls := make([]int, silent+1)
		ns := notices{waiting: map[wire.NodeID]*noticeBatch{}, start: tasks.Go, send: func(to wire.NodeID, some []Notice) error {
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
		}}
		for epoch := range wire.Epoch(ids) {
			tasks.Go(func() {
				ns.tell(t.Context(), []wire.NodeID{slow, silent}, Notice{Client: wire.ClientID{ID: "room"}, Epoch: epoch})
				if _, told := got.Load(epoch); !told {
					t.Errorf("the slow node lacks notice %d", epoch)
				}
			})
		}
		tasks.Wait()
		if calls[slow] > ids/noticesPerCall+2 || calls[silent] > 2 || len(ns.waiting) > 0 {
			t.Errorf("calls by node: %v; %d tasks are left", calls, len(ns.waiting))
		}
	})
}
