package embedded

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm/raftgroup"
)

var errIncomplete = errors.New("this node's replica is empty: use the folder of another voter")

// Recover makes a stopped member the member of a group that has only these voters, after a majority
// was lost for good. See store.Recover. Raft needs only Local and Logger.
//
// Beside other voters, a damaged copy is set aside, and the member refills from them. The only voter
// continues with what it can read, also of a copy that it had set aside and not replaced yet. Only
// an operator deletes what is set aside, before or by a recovery: the others may have no copy.
func Recover(cfg GroupConfig, voters []wire.NodeID) error {
	cfg.Raft.Fatal = func(error) {} // failures are returned
	if err := keepAside(cfg.Dir); err != nil {
		return err
	}
	alone, log := len(voters) == 1, cmp.Or(cfg.Raft.Logger, slog.Default())
	err := salvage(cfg, voters, alone)
	if alone && errors.Is(err, errIncomplete) {
		if err := takeBack(cfg, voters); err != nil {
			return err
		}
		err = salvage(cfg, voters, false)
	}
	switch {
	case errors.Is(err, errIncomplete) && hasDamagedSegment(cfg.Dir):
		_, err = moveAside(cfg.Dir, keptPrefix, logDir, stateDir)
	case errors.Is(err, errIncomplete):
		err = os.RemoveAll(filepath.Join(cfg.Dir, logDir)) // it has no entry
	case isDamage(err) && alone:
		return fmt.Errorf("%w. To continue without any stored message, move %s aside, and recover again", err, cfg.Dir)
	case isDamage(err):
		log.Warn("the damaged replica of the stored conversations is set aside; the other nodes must have a healthy one", "err", err)
		_, err = moveAside(cfg.Dir, keptPrefix, logDir, stateDir)
	default:
		return err
	}
	if err != nil {
		return err
	}
	if alone && cfg.WasMember {
		log.Warn("no replica of the stored conversations is left, so the store starts empty", "hint", "`imctl cluster restore` brings back a backup")
	}
	return recoverCopy(cfg, voters, nil)
}

// salvage recovers a copy that has entries, and with whole only one that is not being refilled. For the
// only voter it rebuilds a damaged state from the log, if that still begins with the first entry.
func salvage(cfg GroupConfig, voters []wire.NodeID, whole bool) error {
	check := func(found raftgroup.Found) error {
		if found.Index == 0 || whole && found.Refilling {
			return errIncomplete
		}
		return nil
	}
	damage := recoverCopy(cfg, voters, check)
	if len(voters) > 1 || !isDamage(damage) {
		return damage
	}
	aside, err := moveAside(cfg.Dir, salvagedPrefix, stateDir)
	if err != nil || recoverCopy(cfg, voters, check) == nil {
		return err
	}
	state := filepath.Join(cfg.Dir, stateDir)
	return errors.Join(damage, os.RemoveAll(state), os.Rename(filepath.Join(aside, stateDir), state), os.Remove(aside))
}

// takeBack replaces a copy that is being refilled by the one that was set aside last, if that can be
// salvaged.
func takeBack(cfg GroupConfig, voters []wire.NodeID) error {
	folders := listAside(cfg.Dir, keptPrefix)
	if len(folders) == 0 {
		return nil
	}
	old := cfg
	old.Dir = folders[len(folders)-1]
	if salvage(old, voters, false) != nil {
		return nil // the files stay for the operator
	}
	if _, err := moveAside(cfg.Dir, salvagedPrefix, logDir, stateDir); err != nil {
		return err
	}
	err := moveParts(old.Dir, cfg.Dir, stateDir, logDir) // after an interruption, the state alone is enough
	if err == nil {
		_ = os.Remove(old.Dir) // only if salvage has set nothing aside there
	}
	return err
}

// recoverCopy is store.Recover for a copy. The only voter continues without its log if that is damaged
// or missing.
func recoverCopy(cfg GroupConfig, voters []wire.NodeID, check func(raftgroup.Found) error) error {
	cfg.WasMember = false // check finds an empty copy
	m, err := openMachine(&cfg)
	if err != nil {
		return err
	}
	var members []raftgroup.Member
	for _, id := range voters {
		members = append(members, raftgroup.Member{ID: id, Voter: true})
	}
	found, err := raftgroup.Recover(cfg.Raft, members, check)
	hasState := m.failed == nil && !m.closed.Load() && (m.Index() > 0 || m.state.Last() > 0)
	if hasState && found.Index == 0 && errors.Is(err, errIncomplete) {
		err = fmt.Errorf("the log of the stored conversations is %w: it is empty", raftgroup.ErrDamaged)
	}
	if hasState && len(voters) == 1 && isDamage(err) {
		err = m.replaceLog(cfg, members)
	}
	return errors.Join(err, m.closeState())
}

// replaceLog begins a new log for the state, and keeps the damaged one. It may be repeated after an
// interruption.
func (m *machine) replaceLog(cfg GroupConfig, members []raftgroup.Member) error {
	if err := m.state.Flush(); err != nil {
		return err
	}
	aside, err := moveAside(cfg.Dir, salvagedPrefix, logDir)
	if err != nil {
		return err
	}
	cmp.Or(m.Log, slog.Default()).Warn("the damaged log of the stored conversations is set aside; any entries after this index are lost",
		"index", m.Index(), "file", aside)
	// As after a restore, devices may have seen later changes than the state has.
	if err := m.state.renumber(0, m.state.now(), time.Now()); err != nil {
		return err
	}
	if _, err := raftgroup.Recover(cfg.Raft, members, nil); err != nil { // founds the group
		return err
	}
	_, err = raftgroup.Recover(cfg.Raft, members, nil) // takes a snapshot, so that new members get the state
	return err
}
