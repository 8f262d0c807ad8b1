package embedded

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/raftfsm"
)

func TestWorkingCopyStaysUntilReplaceable(t *testing.T) {
	g, storeBatch := loneGroup(t, nil)
	defer g.Close()
	storeBatch()
	current := history.Copy{Heals: true, Status: history.Status{Votes: true, Changes: g.Life().Count(g.Last())}}
	older, stale, large := current, current, current
	older.Heals = false
	stale.Changes--
	large.Bytes = 1 << 60
	for _, c := range []struct {
		third    history.Copy
		reserve  uint64
		obstacle string
	}{
		{current, 0, ""},
		{older, 0, "upgrade that node"},
		{stale, 0, "caught up"},
		{large, 0, "disk space"},
		{current, 1 << 60, "disk space"},
	} {
		survey := func(context.Context) []history.Copy { return []history.Copy{current, c.third} }
		h := &home{Host: history.Host{
			Dir: t.TempDir(), Log: g.machine.Log, Reserve: c.reserve, Survey: survey, InspectAll: survey,
			Voters:   func() ([]wire.NodeID, error) { return []wire.NodeID{1, 2, 3}, nil },
			Position: g.Last,
		}}
		h.copy.Store(&member{g})
		h.repair.advance(sound, suspect)
		err := h.heal(t.Context(), suspect)
		if err == nil { // the first step only inspects
			err = h.heal(t.Context(), suspect)
		}
		stays := h.repair.now().phase == suspect
		if stays != (c.obstacle != "") || !strings.Contains(fmt.Sprint(err), c.obstacle) {
			t.Errorf("want obstacle %q, got %v; the copy stays: %v", c.obstacle, err, stays)
		}
	}
}

func TestEachDiskFaultClosesTheCopy(t *testing.T) {
	for _, c := range []struct {
		err           error
		voters        []wire.NodeID
		stops, intact bool
	}{
		{syscall.ENOSPC, []wire.NodeID{1, 2, 3}, false, true},
		{syscall.EIO, []wire.NodeID{1, 2, 3}, false, true},
		{os.ErrDeadlineExceeded, []wire.NodeID{1, 2, 3}, false, true},
		{history.ErrDamaged, []wire.NodeID{1, 2, 3}, false, false},
		{wire.ErrNewer, []wire.NodeID{1, 2, 3}, true, false},
		{syscall.ENOSPC, []wire.NodeID{1}, true, false},
	} {
		stopped := false
		h := &home{Host: history.Host{
			Self: 1, Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Table: raftfsm.NewFSM(raftfsm.FSMConfig{}),
			Voters: func() ([]wire.NodeID, error) { return c.voters, nil },
			Survey: func(context.Context) []history.Copy { return nil },
		}}
		h.Raft.Fatal = func(error) { stopped = true }
		h.failed(fmt.Errorf("append: %w", c.err))
		h.tendRepair(c.voters)
		now := h.repair.now()
		if stopped != c.stops || (now.phase == closed) == c.stops || now.intact != c.intact {
			t.Errorf("%v among %v: stopped %v, %+v", c.err, c.voters, stopped, now)
		}
		if c.intact {
			if h.resume(t.Context(), now); h.Status().Damaged {
				t.Errorf("after %v, the copy is not opened again", c.err)
			}
		}
	}
}

func TestSenderReliesOnCheckUntilDamageIsFound(t *testing.T) {
	g, storeBatch := loneGroup(t, func(err error) error { return err })
	defer g.Close()
	storeBatch()
	send := func() error {
		r, _, err := g.machine.Copy()
		if err != nil {
			return err
		}
		return r.Close()
	}
	succeed(t, g.machine.state.Flush())
	succeed(t, send())
	files, _ := filepath.Glob(filepath.Join(g.machine.Dir, "*.blob"))
	flipBit(t, files[len(files)-1], 0)
	succeed(t, send())
	if checking, sending := g.checkFiles(t.Context(), unpaced), send(); !isDamage(checking) || !isDamage(sending) {
		t.Errorf("the check returns %v, and the copy %v", checking, sending)
	}
}
