package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// This file decides what a node does when it cannot trust the disk under its replica. The node closes the replica, and
// the other replicas continue without it. If the replica is intact, the node opens it again once there is enough space
// to catch up. A damaged replica is replaced. So is an intact replica that only occupies the space that its replacement
// needs. DESIGN.md explains the order of the steps.

// phase is how far that has come.
type phase int

const (
	sound    phase = iota
	suspect        // a check found damage, and the copy still works
	unusable       // Reconcile closes the copy
	closed         // resume opens an intact copy again; for any other, heal has the writer dismiss it, and sets its files aside
	filling        // Reconcile opens an empty copy, which joins as a new member does
)

// condition is what a node knows about its copy and its disk.
type condition struct {
	phase    phase
	cause    string
	obstacle string // why the copy is not replaced yet
	floor    uint64 // while filling: see store.Config.VoteFloor
	intact   bool   // the disk is full, hung or failing, and the files are not damaged
	size     uint64 // of an intact copy when it was closed; 0: unknown
	outdated bool   // the intact copy cannot catch up from the log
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

// in changes the condition if it is in one of these phases, and reports whether it was.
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

// causeOf leaves out the advice for a node that stops.
func causeOf(err error) string {
	cause := err.Error()
	for _, end := range []string{"; " + raftgroup.Advice, "; check the disk", "\n"} {
		cause, _, _ = strings.Cut(cause, end)
	}
	return cause
}

// found records damage with which the copy can continue. It returns the error for users.
func (h *driver) found(err error) error {
	cause := causeOf(err)
	if h.repair.in(func(c *condition) { *c = condition{phase: suspect, cause: cause} }, sound, filling) {
		h.Log.Error("this node's replica of the stored conversations is damaged", "err", cause,
			"hint", "check the disk. `imctl cluster health` shows whether the replica is being replaced")
	}
	return fmt.Errorf("node %s has a damaged replica: %w", h.Table.NameOf(h.Self), err)
}

// failed gets each failure after which the copy must not be used. The node continues without the
// copy if the disk is to blame and there are other voters.
func (h *driver) failed(err error) {
	if p := h.repair.now().phase; p == unusable || p == closed {
		return // a consequence of the first failure
	}
	voters, _ := h.Voters() // none after an error
	switch {
	case !isDamage(err) && !datadir.IsDiskFault(err) || slices.Equal(voters, []wire.NodeID{h.Self}):
		h.Raft.Fatal(err)
		return
	case isDamage(err):
		_ = h.found(err)
	default:
		h.suspend(causeOf(err), 0)
	}
	h.repair.advance(suspect, unusable)
}

// suspend has Reconcile close an intact copy of this size.
func (h *driver) suspend(cause string, size uint64) {
	if h.repair.in(func(c *condition) {
		*c = condition{phase: unusable, cause: cause, floor: c.floor, intact: true, size: size}
	}, sound, filling) {
		h.Log.Error("this node closes its replica of the stored conversations until its disk works again", "err", cause,
			"hint", "check the disk and its free space")
	}
}

// checkCapacity decides what a lack of space means. It stops the store if the copy has reached --store-max, or
// if too few other copies have space. Otherwise the copy continues on half of the reserve, so that it can
// still compact, and is then closed. The other half belongs to the routing log.
func (h *driver) checkCapacity(ctx context.Context, c *member, voters []wire.NodeID) {
	oversize := slices.Contains(voters, h.Self) && !h.MayGrow(c.Size()) // the majority does not need other copies
	short := oversize && !h.MayGrow(c.LiveSize())
	h.oversize.Store(oversize)
	h.short.Store(short) // first, so that two nodes do not rely on each other
	spared := !h.MayGrow(0) && h.othersSuffice(h.Survey(ctx))
	h.spared.Store(spared)
	if spared && h.FreeSpace() < h.Capacity.Reserve()/2 {
		h.suspend(fmt.Sprintf("its disk has less than %d MiB left", h.Capacity.Reserve()>>21), c.Size())
	}
	h.setFull(short && !spared)
}

func (h *driver) setFull(full bool) {
	if h.full.Swap(full) == full {
		return
	}
	if full {
		h.Log.Error("no message can be stored: this node has no free space", "hint", "free disk space, raise --store-max, or delete messages")
	} else {
		h.Log.Info("this node no longer keeps messages from being stored")
	}
	h.FullChanged()
}

// othersSuffice reports whether a majority is sound and has space.
func (h *driver) othersSuffice(all []store.Copy) bool {
	others := slices.DeleteFunc(slices.Clone(all), func(c store.Copy) bool { return c.Full || c.Node.ID == h.Self })
	return h.Redundancy.CopiesSuffice(others)
}

// resumePauses spaces the attempts to use a disk that keeps failing.
var resumePauses = backoff.Policy{First: healEvery, Max: time.Minute}

// resume lets Reconcile open an intact copy again once the disk has space for what the copy has missed. A copy
// that the others need may use the reserve. A closed copy applies no deletions, so one that lacks the space
// is replaced as soon as the writer's fits in its place. The error says why it stays closed.
func (h *driver) resume(ctx context.Context, now condition) error {
	all := h.Survey(ctx)
	spared, size := h.othersSuffice(all), incomingSize(all)
	h.spared.Store(spared)
	missed := size - min(size, cmp.Or(now.size, size))
	free := h.FreeSpace()
	need := h.Capacity.Reserve() + missed
	if now.outdated {
		need = h.spaceNeeded(all)
	}
	if spared && free < need {
		if err := h.checkSpace(ctx, all); err != nil { // before the others read all their files
			return err
		}
		return h.heal(ctx, closed)
	}
	if free < need && free/2 <= missed || clock.Now() < h.nextResume {
		return nil
	}
	h.nextResume = clock.Now() + resumePauses.Pause(h.resumes)
	h.resumes++
	next := condition{phase: sound}
	if now.floor > 0 {
		next = condition{phase: filling, cause: now.cause, floor: now.floor, intact: true}
	}
	h.repair.in(func(c *condition) { *c = next }, closed)
	return nil
}

// recordRefusedCopy closes an open copy if the writer's does not fit beside it, but would in its place.
func (h *driver) recordRefusedCopy(ctx context.Context) {
	c := h.copy.Load()
	if c == nil || c.machine.incoming.progress().ShortBy == 0 {
		return
	}
	if all := h.Survey(ctx); h.othersSuffice(all) && h.FreeSpace() < h.spaceNeeded(all) && h.checkSpace(ctx, all) == nil {
		h.suspend("it is outdated, and a new one does not fit beside it", c.Size())
		h.repair.in(func(c *condition) { c.outdated = true }, unusable, closed)
	}
}

// reconcileRepair does the steps that belong to Reconcile. It reports whether the node may have an open copy.
func (h *driver) reconcileRepair(voters []wire.NodeID) bool {
	switch now, c := h.repair.now(), h.copy.Load(); {
	case now.phase == unusable:
		h.closeUnusable()
		h.repair.advance(unusable, closed)
		return false
	case now.phase == closed:
		return false
	case now.phase == filling && c != nil && c.CommitIndex() >= now.floor:
		done := (h.Status().Votes || !slices.Contains(voters, h.Self)) && h.repair.in(func(c *condition) { *c = condition{} }, filling)
		if done && now.intact {
			h.Log.Info("the outdated replica of the stored conversations is replaced")
		} else if done {
			h.Log.Info("the damaged replica of the stored conversations is replaced")
		}
	}
	return true
}

// closeUnusable first takes the copy from its readers, because a hung disk may keep it from closing.
func (h *driver) closeUnusable() {
	c := h.copy.Swap(nil)
	h.short.Store(false)
	h.setFull(false)
	if err := h.closeCopy(c); err != nil {
		h.Log.Warn("the replica did not close in order", "err", err)
	}
	if c != nil && h.FreeSpace() < h.Capacity.Reserve() { // resume would wait for the space that a transfer has taken
		if err := c.machine.dropPartialCopy(); err != nil {
			h.Log.Warn("an incomplete replica of the stored conversations cannot be deleted", "err", err)
		}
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
func (h *driver) keepHealing(ctx context.Context) {
	for clock.Tick(ctx, healEvery) {
		if c := h.copy.Load(); c != nil {
			if err := c.checkPresent(); err != nil {
				h.failed(err)
			}
		}
		var err error
		now := h.repair.now()
		switch {
		case now.phase == sound:
			h.tidyAside(ctx)
			h.recordRefusedCopy(ctx)
		case now.phase == filling:
			h.recordRefusedCopy(ctx)
		case now.phase == closed && now.intact:
			if err = h.resume(ctx, now); err == nil {
				h.repair.in(func(c *condition) { c.obstacle = "" }, closed)
			}
		case now.phase == suspect, now.phase == closed:
			err = h.heal(ctx, now.phase)
		}
		if err != nil && ctx.Err() == nil && err.Error() != now.obstacle {
			h.repair.in(func(c *condition) { c.obstacle = err.Error() }, now.phase)
			h.Seldom.Write(slog.LevelWarn, "obstacle", "the replica of the stored conversations is not replaced yet", "err", err)
		}
	}
}

var errNoMajority = errors.New("no majority of healthy replicas is up, so nothing is changed. Delete nothing, and start the nodes that are down. " +
	"If there are none, try `imctl cluster backup`, then run `imctl raft recover` on the healthy nodes. " +
	"If none is healthy, see 'Damaged disks' in the manual")

var errOthersBehind = errors.New("it stays in use until a majority of healthy replicas has caught up")

// heal takes the next step towards a new copy.
func (h *driver) heal(ctx context.Context, now phase) error {
	changes := h.Status().Changes
	if !clock.Sleep(ctx, store.Tick) { // see caughtUp
		return ctx.Err()
	}
	others := h.Survey(ctx)
	err := h.checkMajority(others)
	if now == suspect {
		current, obstacle := h.successors(others, changes)
		h.stopWriting(current)
		err = cmp.Or(err, obstacle)
	}
	if err != nil {
		return err
	}
	if clock.Now() >= h.inspectedUntil || !h.Redundancy.CopiesSuffice(h.passedInspection(others)) {
		return h.inspectOthers(ctx) // that may take hours, so the next step surveys again
	}
	if err := h.checkSpace(ctx, others); err != nil {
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
	intact := h.repair.now().intact
	if intact || h.FreeSpace() < h.spaceNeeded(others) {
		h.deleteAside()
		h.Log.Warn("the old replica of the stored conversations is deleted to free space for the new one")
	}
	h.inspectedUntil = 0
	h.repair.in(func(c *condition) { *c = condition{phase: filling, cause: c.cause, floor: floor, intact: intact} }, closed)
	return nil
}

// successors returns those sound copies that have a number of changes and can dismiss this one. The
// error says why a copy that still works must stay open.
func (h *driver) successors(others []store.Copy, changes uint64) (current []store.Copy, err error) {
	for _, c := range others {
		switch {
		case c.Err != nil || !c.Votes || c.Damaged:
		case !c.Heals: // it checks no files, and may be the next writer
			err = fmt.Errorf("it stays in use while node %s runs a release that cannot replace it: upgrade that node", c.Node.Name)
		case c.Changes >= changes:
			current = append(current, c)
		}
	}
	if err == nil && !h.Redundancy.CopiesSuffice(current) {
		err = errOthersBehind
	}
	return current, err
}

// stopWriting hands over to a successor, because a member that is behind needs a sound writer.
func (h *driver) stopWriting(successors []store.Copy) {
	if c := h.copy.Load(); c != nil && c.IsLeader() && len(successors) > 0 && clock.Now() >= h.nextHandOver {
		h.handOver(c, successors[0].Node.ID)
		h.nextHandOver = clock.Now() + handOverEvery
	}
}

// checkMajority fails unless the store continues without the copies that are damaged or closed, such as this one.
func (h *driver) checkMajority(all []store.Copy) error {
	if !h.Redundancy.CopiesSuffice(all) {
		return errNoMajority
	}
	return nil
}

// inspectOthers requires a sound majority after all nodes have read their files. They may have the same fault.
func (h *driver) inspectOthers(ctx context.Context) error {
	h.repair.in(func(c *condition) { c.obstacle = "" }, suspect, closed)
	ctx, cancel := context.WithTimeout(ctx, inspectWait)
	defer cancel()
	h.inspected = h.InspectAll(ctx)
	err := h.checkMajority(h.inspected)
	if err == nil {
		h.inspectedUntil = clock.Now() + inspectionLasts
	}
	return err
}

// passedInspection leaves out the copies that were away or damaged during the last inspection.
func (h *driver) passedInspection(all []store.Copy) []store.Copy {
	return slices.DeleteFunc(slices.Clone(all), func(c store.Copy) bool {
		return !slices.ContainsFunc(h.inspected, func(was store.Copy) bool { return was.Node.ID == c.Node.ID && was.Err == nil && !was.Damaged })
	})
}

// Inspect implements store.Driver.
func (h *driver) Inspect(ctx context.Context) error {
	return h.checkFiles(ctx, func(int) error { return ctx.Err() })
}

func (h *driver) checkFiles(ctx context.Context, pace func(int) error) error {
	if c := h.copy.Load(); c != nil && h.repair.now().phase == sound {
		return c.checkFiles(ctx, pace)
	}
	return nil
}

// resign has the writer dismiss this node, and returns the entry that did it.
func (h *driver) resign(ctx context.Context, others []store.Copy) (uint64, error) {
	i := slices.IndexFunc(others, func(c store.Copy) bool { return c.Writes && !c.Damaged })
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

// Problem implements store.Driver.
func (h *driver) Problem(context.Context) string {
	switch now, c := h.repair.now(), h.copy.Load(); {
	case now.intact && now.phase == filling:
		return fmt.Sprintf("its replica was closed (%s), and is being replaced", now.cause)
	case now.intact && now.obstacle != "":
		return fmt.Sprintf("its replica is closed (%s), and %s", now.cause, now.obstacle)
	case now.intact:
		return fmt.Sprintf("its replica is closed (%s), and catches up once the disk works again. Check the disk and its free space", now.cause)
	case now.phase != sound && now.obstacle != "":
		return fmt.Sprintf("its replica is damaged (%s), and %s", now.cause, now.obstacle)
	case now.phase != sound:
		return fmt.Sprintf("its replica is damaged (%s), and is being replaced. Check its disk", now.cause)
	case h.short.Load() && h.spared.Load():
		return fmt.Sprintf("its disk has less than %d MiB left, so only the other replicas count. Free disk space there, or delete messages",
			h.Capacity.Reserve()>>20)
	case c != nil && c.machine.refusedCopy.Load() && c.Last() < h.Position():
		writer, _ := c.Leader()
		return fmt.Sprintf("it cannot catch up, because the replica that node %s sends is damaged: run `imctl store verify`", h.Table.NameOf(writer))
	}
	return ""
}
