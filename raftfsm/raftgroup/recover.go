package raftgroup

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// recoverTermStep is how much Recover raises the term.
//
// The lost members may have been in later terms than this one knows. A survivor may hold an entry
// of such a term that no other survivor has. If the recovered cluster elected a leader in that very
// term, two different entries could share an index and a term. Raft would take them for the same
// entry. No cluster ever holds this many elections.
const recoverTermStep = 1 << 32

// Found is what Recover found in the folder.
type Found struct {
	Index   uint64   // of the last entry; all entries take effect, committed or not
	Term    uint64   // of that entry
	Members []Member // the newest configuration in the log, sorted by id

	Refilling bool // the member has not reached its Config.VoteFloor
}

// Recover replaces the Raft configuration of a stopped member by members. It is for a cluster that
// lost so many voters that it cannot agree on any change. Recover every surviving member with the
// same members before starting any of them. cfg needs Dir, Local and FSM. FSM must be new, and
// useless afterwards.
//
// Recover makes the same checks as Open, restores FSM from the snapshot, and applies the whole log.
// That includes entries that may not have been committed: nobody is left who could say. It then
// replaces the log by a snapshot whose configuration is members. The member's term rises far above
// any that the former cluster can have reached.
//
// Unlike Open, Recover accepts a log that has lost its end, because no better one may be left. It
// keeps a damaged last segment as a file *.damaged.
//
// A member without any state begins anew if it is the only one. Otherwise it stays empty. The first
// election needs all voters, so that the one with the most recent log wins.
//
// before may be nil. It is called with the final FSM before anything is written, and its error ends
// Recover. After an interruption, retry Recover: the member must not be started before Recover has
// returned nil.
func Recover(cfg Config, members []Member, before func(Found) error) (found Found, err error) {
	if cfg.Layer == nil {
		cfg.Layer = noLayer{}
	}
	if cfg.Fatal == nil {
		cfg.Fatal = func(error) {} // failures are returned
	}
	wanted, err := configurationOf(members)
	if err != nil {
		return found, err
	}
	cfg.salvage = true
	s, err := openFolder(cfg)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, s.abort()) }()
	if before == nil {
		before = func(Found) error { return nil }
	}
	// Unlike hadState, this does not count the vote that beginEmpty has noted.
	hasState, err := apart(s, func() (bool, error) { return raft.HasExistingState(s.disk, s.stable, s.snaps) })
	if err = cmp.Or(s.fail.hasFailed(), err); err != nil {
		return found, err
	}
	if !hasState {
		if err := before(found); err != nil {
			return found, err
		}
		return found, guard(func() error { return s.beginEmpty(wanted) })
	}
	f := &recoverFSM{fsm: s.fsm, before: func() (err error) {
		if found, err = s.found(); err != nil {
			return err
		}
		if err := before(found); err != nil {
			return err
		}
		if found.Index == 0 { // Raft would write a snapshot that it cannot use
			return fmt.Errorf("the Raft log in %s is %w: it has a term, but no entry", s.cfg.Dir, ErrDamaged)
		}
		return s.raiseTerm()
	}}
	_, err = apart(s, func() (bool, error) {
		return true, raft.RecoverCluster(s.raftConfig(), f, s.disk, s.stable, s.snaps, nil, wanted)
	})
	switch {
	case s.fail.hasFailed() != nil:
		return found, s.fail.err
	case f.err != nil:
		return found, f.err
	case err != nil:
		return found, fmt.Errorf("recover the Raft log: %w", err)
	}
	// The newest snapshot is the one with the highest name. If the clock was set back, an older one
	// could win.
	if m := s.snaps.last(); m == nil || !slices.Equal(m.Configuration.Servers, wanted.Servers) {
		return found, errors.New("the recovered snapshot is not the newest one: correct this machine's clock, then recover again")
	}
	return found, nil
}

// beginEmpty founds the group of a single member. Any other member notes a vote in term 1, which never
// has an election, so that RequireState does not take its empty folder for a lost one.
func (s *Store) beginEmpty(c raft.Configuration) error {
	if err := s.disk.db.Set([]byte(keyFloor), sealValue(keyFloor, make([]byte, 8))); err != nil {
		return err
	}
	if len(c.Servers) == 1 {
		return raft.BootstrapCluster(s.raftConfig(), s.disk, s.stable, s.snaps, nil, c)
	}
	return s.disk.db.Set([]byte(keyVote), sealValue(keyVote, binary.BigEndian.AppendUint64(nil, 1)))
}

func configurationOf(members []Member) (c raft.Configuration, err error) {
	voters := 0
	for _, m := range members {
		if m.ID == 0 {
			return c, errors.New("recover: a member's id is zero")
		}
		id := raft.ServerID(m.ID.String())
		if slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return s.ID == id }) {
			return c, fmt.Errorf("recover: member %s is named twice", id)
		}
		srv := raft.Server{Suffrage: raft.Nonvoter, ID: id, Address: raft.ServerAddress(id)}
		if m.Voter {
			srv.Suffrage = raft.Voter
			voters++
		}
		c.Servers = append(c.Servers, srv)
	}
	if voters == 0 {
		return c, errors.New("recover: none of the members is a voter")
	}
	return c, nil
}

// found describes the folder after the log was read.
func (s *Store) found() (f Found, err error) {
	if m := s.snaps.last(); m != nil {
		f.Index, f.Term = m.Index, m.Term
	}
	last, err := s.disk.LastIndex()
	if err != nil {
		return f, err
	}
	if last > f.Index {
		var l raft.Log
		if err := s.disk.GetLog(last, &l); err != nil {
			return f, err
		}
		f.Index, f.Term = l.Index, l.Term
	}
	f.Refilling = f.Index < s.stable.floor
	f.Members, _, err = s.Members()
	return f, err
}

// raiseTerm must come before the snapshot, so that a member that starts with the new configuration
// also has the new term.
func (s *Store) raiseTerm() error {
	term, err := s.stable.getUint64(keyTerm)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return err
	}
	s.stable.put(keyTerm, binary.BigEndian.AppendUint64(nil, term+recoverTermStep))
	if s.stable.floor > 0 { // that entry may be lost with the others
		s.stable.put(keyFloor, make([]byte, 8))
	}
	return nil
}

// recoverFSM calls before after RecoverCluster has applied everything, and before it writes
// anything.
type recoverFSM struct {
	*fsm
	before func() error
	err    error // of before
}

func (f *recoverFSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.err = f.before(); f.err != nil {
		return nil, f.err
	}
	return f.fsm.Snapshot()
}

// noLayer is the network of a member that is not running.
type noLayer struct{}

func (noLayer) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (noLayer) Close() error              { return nil }
func (noLayer) Addr() net.Addr            { return &net.TCPAddr{} }
func (noLayer) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, net.ErrClosed
}
