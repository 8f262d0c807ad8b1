package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/raftfsm/store"
)

// This file replaces a damaged copy. DESIGN.md says why the steps have this order.

// phase is how far that has come.
type phase int

const (
	sound    phase = iota
	suspect        // a check found damage, and the copy still works
	unusable       // Tend closes the copy
	closed         // heal has the writer dismiss it, and sets its files aside
	filling        // Tend opens an empty copy, which joins as a new member does
)

// condition is what a node knows about damage in its copy.
type condition struct {
	phase    phase
	cause    string
	obstacle string // why the copy is not replaced yet
	floor    uint64 // while filling: see store.Config.VoteFloor
}

// repair guards a condition.
type repair struct {
	mu sync.Mutex
	condition
}

func (r *repair) now() condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.condition
}

// in changes the condition if it is in one of these phases, and tells whether it was.
func (r *repair) in(change func(*condition), phases ...phase) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	ok := slices.Contains(phases, r.phase)
	if ok {
		change(&r.condition)
	}
	return ok
}

func (r *repair) advance(from, to phase) bool {
	return r.in(func(c *condition) { c.phase = to }, from)
}

// found notes damage with which the copy can continue. It returns the error for users.
func (h *home) found(err error) error {
	cause, _, _ := strings.Cut(err.Error(), "; "+store.Advice)
	cause, _, _ = strings.Cut(cause, "\n")
	if h.repair.in(func(c *condition) { *c = condition{phase: suspect, cause: cause} }, sound, filling) {
		h.Log.Error("this node's copy of the stored conversations is damaged", "err", cause,
			"hint", "check the disk. `imctl cluster health` shows whether the copy is being replaced")
	}
	return fmt.Errorf("node %s has a damaged copy: %w", h.Table.NameOf(h.Self), err)
}

// failed gets each failure after which the copy must not be used. The node continues without the
// copy if that is damaged and there are others.
func (h *home) failed(err error) {
	if p := h.repair.now().phase; p == unusable || p == closed {
		return // a consequence of the first failure
	}
	voters, _ := h.Voters() // none after an error
	if !isDamage(err) || slices.Equal(voters, []wire.NodeID{h.Self}) {
		h.Raft.Fatal(err)
		return
	}
	_ = h.found(err)
	h.repair.advance(suspect, unusable)
}

// tendRepair does the steps that belong to Tend. It tells whether the node may have an open copy.
func (h *home) tendRepair(voters []wire.NodeID) bool {
	switch now, c := h.repair.now(), h.copy.Load(); {
	case now.phase == unusable:
		h.closeDamaged()
		h.repair.advance(unusable, closed)
		return false
	case now.phase == closed:
		return false
	case now.phase == filling && c != nil && c.CommitIndex() >= now.floor:
		if (h.Status().Votes || !slices.Contains(voters, h.Self)) && h.repair.advance(filling, sound) {
			h.Log.Info("the damaged copy of the stored conversations is replaced")
		}
	}
	return true
}

func (h *home) closeDamaged() {
	if err := h.Close(); err != nil {
		h.Log.Warn("the damaged copy did not close in order", "err", err)
	}
	h.copy.Store(nil)
	if h.full.Swap(false) {
		h.FullChanged()
	}
}

const (
	healEvery = time.Second
	// inspectWait bounds the check of another node's files, and inspectionLasts is how long its
	// result is valid.
	inspectWait     = 6 * time.Hour
	inspectionLasts = 10 * time.Minute
	dismissWait     = 10 * time.Second
	// handOverEvery spaces the attempts to hand over, because each one interrupts writes.
	handOverEvery = 30 * time.Second
)

// keepHealing runs until ctx ends.
func (h *home) keepHealing(ctx context.Context) {
	for clock.Tick(ctx, healEvery) {
		if c := h.copy.Load(); c != nil {
			if err := c.checkPresent(); err != nil {
				h.failed(err)
			}
		}
		switch now := h.repair.now(); now.phase {
		case sound:
			h.tidyAside(ctx)
		case suspect, closed:
			err := h.heal(ctx, now.phase)
			if err != nil && ctx.Err() == nil && err.Error() != now.obstacle {
				h.repair.in(func(c *condition) { c.obstacle = err.Error() }, now.phase)
				h.Log.Warn("the damaged copy of the stored conversations is not replaced yet", "err", err)
			}
		}
	}
}

var errNoMajority = errors.New("no majority of sound copies is up, so nothing is changed. Delete nothing, and start the nodes that are down. " +
	"If there are none, try `imctl cluster backup`, then run `imctl raft recover` on the sound nodes. " +
	"If none is sound, see 'Damaged disks' in the manual")

var errOthersBehind = errors.New("it stays in use until a majority of sound copies has caught up")

// heal takes the next step with a damaged copy.
func (h *home) heal(ctx context.Context, now phase) error {
	changes := h.Status().Changes
	if !clock.Sleep(ctx, history.Tick) { // see caughtUp
		return ctx.Err()
	}
	others, err := h.soundMajority(h.Survey(ctx))
	if now == suspect {
		current, obstacle := h.successors(others, changes)
		h.stopWriting(current)
		err = cmp.Or(err, obstacle)
	}
	if err != nil {
		return err
	}
	if clock.Now() >= h.inspectedUntil {
		return h.inspectOthers(ctx) // that may take hours, so the next step surveys again
	}
	if err := h.checkSpace(others); err != nil {
		return err
	}
	if now == suspect {
		h.repair.advance(suspect, unusable)
		return nil
	}
	floor, err := h.resign(ctx, others)
	if err == nil {
		err = h.setAside()
	}
	if err != nil {
		return err
	}
	h.inspectedUntil = 0
	h.repair.in(func(c *condition) { *c = condition{phase: filling, cause: c.cause, floor: floor} }, closed)
	return nil
}

// successors returns those sound copies that have a number of changes and can dismiss this one. The
// error says why a copy that still works must stay open.
func (h *home) successors(others []history.Copy, changes uint64) (current []history.Copy, err error) {
	for _, c := range others {
		switch {
		case !c.Heals: // it checks no files, and may be the next writer
			err = fmt.Errorf("it stays in use while node %s runs a release that cannot replace it: upgrade that node", c.Node.Name)
		case c.Changes >= changes:
			current = append(current, c)
		}
	}
	if _, tooFew := h.soundMajority(current); err == nil && tooFew != nil {
		err = errOthersBehind
	}
	return current, err
}

// stopWriting hands over to a successor, because a member that is behind needs a sound writer.
func (h *home) stopWriting(successors []history.Copy) {
	if c := h.copy.Load(); c != nil && c.IsLeader() && len(successors) > 0 && clock.Now() >= h.nextHandOver {
		h.handOver(c, successors[0].Node.ID)
		h.nextHandOver = clock.Now() + handOverEvery
	}
}

// soundMajority returns the copies that vote and know of no damage, with an error if they are too few.
func (h *home) soundMajority(all []history.Copy) ([]history.Copy, error) {
	all = slices.DeleteFunc(all, func(c history.Copy) bool { return c.Err != nil || !c.Votes || c.Damaged })
	voters, err := h.Voters()
	if err == nil && len(all) <= len(voters)/2 {
		err = errNoMajority
	}
	return all, err
}

// inspectOthers requires a sound majority after all nodes have read their files. They may have the same fault.
func (h *home) inspectOthers(ctx context.Context) error {
	h.repair.in(func(c *condition) { c.obstacle = "" }, suspect, closed)
	ctx, cancel := context.WithTimeout(ctx, inspectWait)
	defer cancel()
	_, err := h.soundMajority(h.InspectAll(ctx))
	if err == nil {
		h.inspectedUntil = clock.Now() + inspectionLasts
	}
	return err
}

// Inspect implements history.Home.
func (h *home) Inspect(ctx context.Context) error {
	return h.checkFiles(ctx, func(int) error { return ctx.Err() })
}

func (h *home) checkFiles(ctx context.Context, pace func(int) error) error {
	if c := h.copy.Load(); c != nil && h.repair.now().phase == sound {
		return c.checkFiles(ctx, pace)
	}
	return nil
}

// resign has the writer dismiss this node, and returns the entry that did it.
func (h *home) resign(ctx context.Context, others []history.Copy) (uint64, error) {
	i := slices.IndexFunc(others, func(c history.Copy) bool { return c.Writes })
	if i < 0 {
		return 0, errors.New("the other nodes have not elected a writer yet")
	}
	ctx, cancel := context.WithTimeout(ctx, dismissWait)
	defer cancel()
	writer := others[i].Node
	floor, err := h.Resign(ctx, writer.ID)
	switch {
	case err != nil:
		return 0, fmt.Errorf("the writer %s has not taken its vote yet: %w", writer.Name, err)
	case floor == 0:
		return 0, fmt.Errorf("the writer %s runs a release that cannot replace it: upgrade that node", writer.Name)
	}
	return floor, nil
}

// Problem implements history.Home.
func (h *home) Problem(context.Context) string {
	switch now, c := h.repair.now(), h.copy.Load(); {
	case now.phase != sound && now.obstacle != "":
		return fmt.Sprintf("its copy is damaged (%s), and %s", now.cause, now.obstacle)
	case now.phase != sound:
		return fmt.Sprintf("its copy is damaged (%s), and is being replaced. Check its disk", now.cause)
	case c != nil && c.machine.refusedCopy.Load() && c.Last() < h.Position():
		writer, _ := c.Leader()
		return fmt.Sprintf("it cannot catch up, because the copy that node %s sends is damaged: run `imctl store verify`", h.Table.NameOf(writer))
	}
	return ""
}
