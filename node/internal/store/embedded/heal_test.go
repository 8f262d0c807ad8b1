package embedded

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

func gigabyte() (uint64, error) { return 1 << 30, nil }

func TestIntactCopyIsGivenUpOnlyIfThatIsSafeAndHelps(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		writer, free       uint64
		sound, soundOnDisk int // of the two other copies
		want               phase
	}{
		"it stands in the way":    {50 * mib, 100 * mib, 2, 2, filling},
		"it can catch up":         {50 * mib, 256 * mib, 2, 2, sound},
		"the new one is as large": {300 * mib, 100 * mib, 2, 2, closed},
		"the others need it":      {50 * mib, 100 * mib, 1, 1, sound},
		"a check finds damage":    {50 * mib, 100 * mib, 2, 1, closed},
	} {
		others := []store.Copy{{Status: store.Status{Writes: true, Bytes: c.writer}}, {Status: store.Status{Bytes: 900 * mib}}}
		h := &driver{Host: store.Host{
			Self: 3, Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Reserve: 256 * mib,
			FreeDisk:     func() (uint64, error) { return c.free, nil },
			Survey:       func(context.Context) []store.Copy { return others[:c.sound] },
			InspectAll:   func(context.Context) []store.Copy { return others[:c.soundOnDisk] },
			Redundancy:   twoCopies{},
			AskToCompact: func(context.Context, wire.NodeID) {},
			Resign:       func(context.Context, wire.NodeID) (uint64, error) { return 7, nil },
			WasMember:    func() bool { return true },
			NoteMember:   func() error { return errors.New("the disk is full") },
		}}
		state := filepath.Join(h.Dir, stateDir)
		succeed(t, errors.Join(os.WriteFile(state, nil, 0o600), os.Truncate(state, 300*mib)))
		h.repair.condition = condition{phase: closed, intact: true, size: 300 * mib}
		var err error
		for step := 0; step < 2 && h.repair.now().phase == closed; step++ { // the first one only inspects
			err = h.resume(t.Context(), h.repair.now())
		}
		if got := h.repair.now().phase; got != c.want || (h.oldBytes() == 0) != (got == filling) || (err != nil) != (got == closed) {
			t.Errorf("%s: phase %d with %d old bytes, want phase %d: %v", name, got, h.oldBytes(), c.want, err)
		}
	}
}

func TestWorkingCopyStaysUntilReplaceable(t *testing.T) {
	g, storeBatch := loneGroup(t, nil)
	defer g.Close()
	storeBatch()
	current := store.Copy{Heals: true, Status: store.Status{Votes: true, Changes: g.Timeline().Count(g.Last())}}
	older, stale, large := current, current, current
	older.Heals = false
	stale.Changes--
	large.Bytes = 1 << 60
	for _, c := range []struct {
		third    store.Copy
		reserve  uint64
		obstacle string
	}{
		{current, 0, ""},
		{older, 0, "upgrade that node"},
		{stale, 0, "caught up"},
		{large, 0, "disk space"},
		{current, 1 << 60, "disk space"},
	} {
		survey := func(context.Context) []store.Copy { return []store.Copy{current, c.third} }
		h := &driver{Host: store.Host{
			Dir: t.TempDir(), Log: g.machine.Log, Reserve: c.reserve, Survey: survey, InspectAll: survey,
			Voters:   func() ([]wire.NodeID, error) { return []wire.NodeID{1, 2, 3}, nil },
			Position: g.Last, FreeDisk: gigabyte,
			Redundancy: twoCopies{},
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
		{store.ErrDamaged, []wire.NodeID{1, 2, 3}, false, false},
		{wire.ErrNewer, []wire.NodeID{1, 2, 3}, true, false},
		{syscall.ENOSPC, []wire.NodeID{1}, true, false},
	} {
		stopped := false
		h := &driver{Host: store.Host{
			Self: 1, Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Table: raftfsm.NewFSM(raftfsm.FSMConfig{}),
			Voters:   func() ([]wire.NodeID, error) { return c.voters, nil },
			Survey:   func(context.Context) []store.Copy { return nil },
			FreeDisk: gigabyte, Redundancy: twoCopies{},
		}}
		h.Raft.Fatal = func(error) { stopped = true }
		h.failed(fmt.Errorf("append: %w", c.err))
		h.reconcileRepair(c.voters)
		now := h.repair.now()
		if stopped != c.stops || (now.phase == closed) == c.stops || now.intact != c.intact {
			t.Errorf("%v among %v: stopped %v, %+v", c.err, c.voters, stopped, now)
		}
		if c.intact {
			if err := h.resume(t.Context(), now); err != nil || h.Status().Damaged {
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
		dir := g.machine.newCopyDir()
		_, err := g.machine.copyTo(dir)
		succeed(t, err)
		return errors.Join(g.machine.checkOutgoing(dir), g.machine.FS.RemoveAll(dir))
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

// twoCopies is the redundancy of a store with three voters.
type twoCopies struct{ store.Redundancy }

func (twoCopies) CopiesSuffice(sound []store.Copy) bool { return len(sound) >= 2 }
