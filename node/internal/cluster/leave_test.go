package cluster

import (
	"log/slog"
	"sync"
	"testing"

	"imroute/node/datadir"
)

func TestARepeatedLeaveSucceedsOnlyOnceItIsRecorded(t *testing.T) {
	memberIn := func(dir *datadir.Dir) *Member {
		return &Member{
			stop:  func(error) {},
			self:  &Self{cfg: Config{Dir: dir}},
			log:   slog.New(slog.DiscardHandler),
			leave: leave{now: make(chan struct{}, 1)},
		}
	}
	t.Run("at once", func(t *testing.T) {
		dir := folder(t)
		m := memberIn(dir)
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				if err := m.Leave(1); err != nil {
					t.Error(err)
				}
				if asked, err := dir.Leaving(); asked != datadir.AskedLeave {
					t.Errorf("the folder says %v, %v", asked, err)
				}
			})
		}
		wg.Wait()
	})
	t.Run("after a failure", func(t *testing.T) {
		dir := folder(t)
		if err := dir.Close(); err != nil {
			t.Fatal(err)
		}
		m := memberIn(dir)
		for try := range 2 {
			if m.Leave(1) == nil {
				t.Errorf("try %d succeeded in a closed folder", try)
			}
		}
	})
}
