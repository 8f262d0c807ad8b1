package raftgroup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Raft's own keys in its StableStore.
const (
	keyTerm     = "CurrentTerm"
	keyVoteTerm = "LastVoteTerm"
	keyVoteCand = "LastVoteCand"
)

// The store's own keys.
const (
	keyVote     = "Vote"          // term u64 · candidate
	keySnapshot = "SnapshotIndex" // of the newest snapshot that was completed here
	keyFloor    = "VoteFloor"     // see Config.VoteFloor
)

// stable is the other half of disk: Raft's term and vote. Every value has a checksum, for the
// reason given at seal.
//
// Issue 661 of hashicorp/raft: a vote is stored by two calls, first its term, then its candidate. A
// crash in between leaves the new term with the former candidate. If that candidate then asks again
// in this term, the vote is granted as a repetition, although it may have gone to another one. Two
// leaders could share a term. So the first call is only remembered, and the second writes both as
// one value.
//
// After a failure, its methods end the calling goroutine (see failStop). They are safe for
// concurrent use.
type stable struct {
	*disk
	floor uint64 // fixed before Raft starts: see Config.VoteFloor

	mu       sync.Mutex
	voteTerm uint64 // guarded by mu: set, not yet written
}

var _ raft.StableStore = (*stable)(nil)

func (s *stable) Set(key, val []byte) error {
	name := string(key)
	if name == keyVoteCand {
		// Raft grants no vote that it cannot store, not even to itself.
		if r := s.raft.Load(); s.floor > 0 && (r == nil || r.LastIndex() < s.floor) {
			return errors.New("this member has lost its log, and does not vote before it has caught up")
		}
		s.mu.Lock()
		term := s.voteTerm
		s.mu.Unlock()
		name, val = keyVote, append(binary.BigEndian.AppendUint64(nil, term), val...)
	}
	s.put(name, val)
	return nil
}

// loadFloor sets floor. A given one replaces the folder's.
func (s *stable) loadFloor(given uint64) (err error) {
	if s.floor = given; given > 0 {
		value := sealValue(keyFloor, binary.BigEndian.AppendUint64(nil, given))
		return guard(func() error { return s.db.Set([]byte(keyFloor), value) })
	}
	if s.floor, err = s.getUint64(keyFloor); errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil
	}
	return err
}

func (s *stable) SetUint64(key []byte, val uint64) error {
	if string(key) == keyVoteTerm {
		s.mu.Lock()
		s.voteTerm = val
		s.mu.Unlock()
		return nil
	}
	s.put(string(key), binary.BigEndian.AppendUint64(nil, val))
	return nil
}

// Get returns the value of key. If there is none, the text of the error has to be "not found" for
// Raft.
func (s *stable) Get(key []byte) ([]byte, error) {
	v, err := s.get(string(key))
	return v, s.orHalt(string(key), err)
}

func (s *stable) GetUint64(key []byte) (uint64, error) {
	v, err := s.getUint64(string(key))
	return v, s.orHalt(string(key), err)
}

func (s *stable) orHalt(key string, err error) error {
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		s.fail.halt(fmt.Errorf("read %s of the Raft store: %w; %s", key, err, Advice))
	}
	return err
}

func (s *stable) put(name string, val []byte) {
	b := sealValue(name, val)
	s.write("store "+name, func() error { return s.db.Set([]byte(name), b) })
}

// get and getUint64 return errors instead of ending the goroutine. They are for the store itself.
func (s *stable) get(name string) ([]byte, error) {
	stored := name
	if name == keyVoteTerm || name == keyVoteCand {
		stored = keyVote
	}
	var b []byte
	err := guard(func() (err error) {
		b, err = s.db.Get([]byte(stored))
		return err
	})
	if err != nil {
		return nil, err
	}
	if b, err = openValue(stored, b); err != nil || stored == name {
		return b, err
	}
	if len(b) < 8 {
		return nil, fmt.Errorf("%w: too short", ErrDamaged)
	}
	if name == keyVoteTerm {
		return b[:8], nil
	}
	return b[8:], nil
}

func (s *stable) getUint64(name string) (uint64, error) {
	b, err := s.get(name)
	if err != nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("%w: %d bytes, want 8", ErrDamaged, len(b))
	}
	return binary.BigEndian.Uint64(b), nil
}

// sealValue puts a checksum in front of a value.
func sealValue(name string, val []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(make([]byte, 0, 4+len(val)), stableSum(name, val)), val...)
}

// openValue checks and removes the checksum.
func openValue(name string, b []byte) ([]byte, error) {
	if len(b) < 4 || binary.LittleEndian.Uint32(b) != stableSum(name, b[4:]) {
		return nil, fmt.Errorf("%w: its checksum is wrong", ErrDamaged)
	}
	return b[4:], nil
}

// The name is part of the checksum, so that a value cannot pass for another key's.
func stableSum(name string, val []byte) uint32 {
	return crc32.Update(crc32.Checksum([]byte(name), castagnoli), castagnoli, val)
}
