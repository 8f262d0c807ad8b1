package raftgroup

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// When Raft wants to send a mark, the follower needs the state instead. The state may be newer than
// the mark: Raft sends the entries after the mark next, and the follower skips those that it has.
//
// A Copier sends the state on a side stream, and Raft's own request carries only the receipt. So the
// follower's Raft keeps answering during a transfer of hours, and a broken transfer can be resumed.

// position names an entry of the log.
type position struct{ index, term uint64 }

// installCall is a call of transport.InstallSnapshot.
type installCall struct {
	id     raft.ServerID
	target raft.ServerAddress
	args   *raft.InstallSnapshotRequest
	resp   *raft.InstallSnapshotResponse
}

// sendSnapshot brings a follower to the index of a snapshot.
func (s *Store) sendSnapshot(c installCall, snapshot io.Reader) error {
	if s.snaps.state == nil {
		if done, err := s.hasSnapshot(c); done || err != nil {
			return err
		}
		return s.trans.NetworkTransport.InstallSnapshot(c.id, c.target, c.args, c.resp, snapshot)
	}
	var mark [MarkSize]byte
	if _, err := io.ReadFull(snapshot, mark[:]); err != nil {
		return err
	}
	if file, ok := snapshot.(io.Closer); ok {
		_ = file.Close() // only read; Windows could not delete it during the transfer
	}
	if s.snaps.state.Index() < binary.BigEndian.Uint64(mark[:]) { // see Replace
		return errors.New("the state has not reached its snapshot yet")
	}
	// A heartbeat shows that the follower's Raft runs, and that this term is current.
	if _, err := s.appendTo(c, position{}, nil); err != nil || c.resp.Term > c.args.Term {
		return err
	}
	if done, err := s.hasSnapshot(c); done || err != nil {
		return err
	}
	if done, err := s.continueFromLog(c); done || err != nil {
		return err
	}
	return s.sendCopy(c)
}

// appendTo sends committed entries, and reports whether the follower has accepted them.
func (s *Store) appendTo(c installCall, prev position, entries []*raft.Log) (bool, error) {
	var resp raft.AppendEntriesResponse
	err := s.trans.AppendEntries(c.id, c.target, &raft.AppendEntriesRequest{
		RPCHeader: c.args.RPCHeader, Term: c.args.Term, PrevLogEntry: prev.index, PrevLogTerm: prev.term,
		Entries: entries, LeaderCommitIndex: prev.index + uint64(len(entries)),
	}, &resp)
	c.resp.Term = resp.Term
	return resp.Success, err
}

// continueFromLog sends entries instead of a second copy to a follower that has installed one. Raft
// asks for a second copy if the first one's snapshot is no longer the newest, and either its answer
// came too late, or it has no entry in the log, as after Replace.
func (s *Store) continueFromLog(c installCall) (done bool, err error) {
	var at position
	s.trans.update(c, func(p *progress) { at = p.offered })
	end := c.args.LastLogIndex
	if at.index == 0 || at.index > end || at.index < end && s.readEntries(end, end) == nil {
		return false, nil
	}
	for {
		entries := s.readEntries(at.index+1, min(end, at.index+uint64(s.cfg.MaxAppendEntries)))
		if entries == nil && at.index < end {
			return false, nil
		}
		if accepted, err := s.appendTo(c, at, entries); !accepted || err != nil {
			return c.resp.Term > c.args.Term, err
		}
		if n := len(entries); n > 0 {
			at = position{entries[n-1].Index, entries[n-1].Term}
		}
		s.trans.update(c, func(p *progress) { p.offered = at })
		if at.index == end {
			c.resp.Success = true
			return true, nil
		}
	}
}

// readEntries returns nil unless the log has all these entries. Only Raft's goroutines may call it.
func (s *Store) readEntries(first, last uint64) (entries []*raft.Log) {
	for index := first; index <= last; index++ {
		l := new(raft.Log)
		if s.disk.GetLog(index, l) != nil || l.Type == inSnapshot {
			return nil
		}
		entries = append(entries, l)
	}
	return entries
}

// sendCopy sends the state. The log keeps the entries after the snapshot meanwhile.
func (s *Store) sendCopy(c installCall) error {
	at, began := position{c.args.LastLogIndex, c.args.LastLogTerm}, false
	s.trans.update(c, func(p *progress) {
		if began = p.copying == 0; began {
			p.copying, p.offered = at.index, position{}
		}
	})
	if !began { // see latesnapshot.go
		return errors.New("another replica is on its way to this member")
	}
	defer s.trans.update(c, func(p *progress) { p.copying = 0 })
	if s.snaps.last().Index != at.index { // the entries after it may be gone
		return errors.New("a newer snapshot was taken while the member was unreachable")
	}
	data, size, err := s.openCopy(c)
	if err != nil {
		return fmt.Errorf("copy the state for a member that lags behind: %w", err)
	}
	defer data.Close()
	args := *c.args
	args.Size = size
	err = s.trans.NetworkTransport.InstallSnapshot(c.id, c.target, &args, c.resp, data)
	s.trans.update(c, func(p *progress) {
		p.offered, p.answered = at, time.Now()
		if err == nil && c.resp.Success {
			p.has, p.lastLog = at.index, at.index
		}
	})
	return err
}

// openCopy transfers the state, and returns the receipt that Raft's request carries.
func (s *Store) openCopy(c installCall) (io.ReadCloser, int64, error) {
	conn, err := s.trans.dialSide(c.target, sideCopy, copyTimeouts*s.cfg.RPCTimeout)
	if err != nil {
		return nil, 0, err
	}
	defer conn.Close()
	leading, stop := s.whileLeading(c.args.Term)
	defer stop()
	defer context.AfterFunc(leading, func() { _ = conn.Close() })() // makes way for the next leader's copy
	receipt, err := s.snaps.state.Send(conn)
	return io.NopCloser(bytes.NewReader(receipt)), int64(len(receipt)), err
}

// update changes what is known of the follower of a call, unless a later term has begun.
func (t *transport) update(c installCall, change func(*progress)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.followers[c.target]
	if p.term > c.args.Term {
		return
	}
	if p.term < c.args.Term {
		p = progress{term: c.args.Term}
	}
	change(&p)
	t.followers[c.target] = p
}
