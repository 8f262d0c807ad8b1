package embedded

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm/store"
)

// Recover makes a stopped member the member of a group that has only these voters, after a majority
// was lost for good. See store.Recover. Raft needs only Local and Logger.
//
// The only voter continues with what it can read of a damaged log.
func Recover(cfg GroupConfig, voters []wire.NodeID) error {
	cfg.Raft.Fatal = func(error) {} // failures are returned
	m, err := openMachine(&cfg)
	if err != nil {
		return err
	}
	var members []store.Member
	for _, id := range voters {
		members = append(members, store.Member{ID: id, Voter: true})
	}
	_, err = store.Recover(cfg.Raft, members, nil)
	alone := slices.Equal(voters, []wire.NodeID{cfg.Raft.Local})
	if alone && isDamage(err) && m.failed == nil && !m.closed.Load() && (m.Index() > 0 || m.state.Last() > 0) {
		err = m.replaceLog(cfg, members)
	}
	return errors.Join(err, m.closeState())
}

// replaceLog begins a new log for the state, and keeps the damaged one. It may be repeated after an
// interruption.
func (m *machine) replaceLog(cfg GroupConfig, members []store.Member) error {
	if err := m.state.Flush(); err != nil {
		return err
	}
	aside, err := moveAside(cfg.Dir, "salvaged-", logDir)
	if err != nil {
		return err
	}
	cmp.Or(m.Log, slog.Default()).Warn("the damaged log of the stored conversations is set aside; any entries after this index are lost",
		"index", m.Index(), "file", aside)
	// As after a restore, devices may have seen later changes than the state has.
	if err := m.state.renumber(0, m.state.now(), time.Now()); err != nil {
		return err
	}
	cfg.Raft.RequireState = false
	if _, err := store.Recover(cfg.Raft, members, nil); err != nil { // founds the group
		return err
	}
	_, err = store.Recover(cfg.Raft, members, nil) // takes a snapshot, so that new members get the state
	return err
}
