package embedded

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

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
		others := []store.Copy{{Writes: true, Bytes: c.writer}, {Bytes: 900 * mib}}
		node := &fakeNode{free: c.free, surveyed: others[:c.sound], inspected: others[:c.soundOnDisk]}
		h := node.driver(t, 3, 256*mib)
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
	current := store.Copy{Heals: true, Votes: true, Changes: g.Timeline().Count(g.Last())}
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
		others := []store.Copy{current, c.third}
		node := &fakeNode{free: 1 << 30, position: g.Last(), voters: []wire.NodeID{1, 2, 3}, surveyed: others, inspected: others}
		h := node.driver(t, 0, c.reserve)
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
		h := (&fakeNode{free: 1 << 30, voters: c.voters}).driver(t, 1, 0)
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
