package raftgroup

import (
	"errors"

	"github.com/hashicorp/raft"
)

// A follower's state must not go back behind an entry that it has committed. Its own snapshots delete such
// entries, and Raft panics when it cannot apply them again. Yet Raft installs any snapshot, and a leader sends
// one whenever it takes a follower to be behind: after a lost answer, or from the former replication of a member
// that was removed and added again. So the leader first finds out what the follower has, and the follower
// refuses a snapshot that entries have overtaken since.

var errOutdatedSnapshot = errors.New("this member has committed later entries than the snapshot has")

// hasSnapshot asks the follower whether it has the snapshot's last entry, and sets the call's response.
// It also returns true if the follower knows a later term: nothing is to be sent in either case.
func (s *Store) hasSnapshot(c installCall) (bool, error) {
	var resp raft.AppendEntriesResponse
	err := s.trans.appendMissing(c.id, c.target, &raft.AppendEntriesRequest{
		RPCHeader: c.args.RPCHeader, Term: c.args.Term, PrevLogEntry: c.args.LastLogIndex, PrevLogTerm: c.args.LastLogTerm,
	}, &resp)
	c.resp.Term, c.resp.Success = resp.Term, resp.Success
	return resp.Success || resp.Term > c.args.Term, err
}

// appendMissing sends one request. A follower also refuses it if it has deleted the previous entry, so the
// request is then repeated from the end of the follower's log. If that entry matches, all earlier ones do.
func (t *transport) appendMissing(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := t.appendPart(id, target, args, resp)
	if err != nil || resp.Success || resp.Term != args.Term || resp.LastLog <= args.PrevLogEntry {
		return err
	}
	end, ok := t.ownEntry(resp.LastLog, args.Term)
	if !ok {
		return nil
	}
	missing := *args
	missing.PrevLogEntry, missing.PrevLogTerm = end.index, end.term
	missing.Entries = args.Entries[min(end.index-args.PrevLogEntry, uint64(len(args.Entries))):]
	return t.appendPart(id, target, &missing, resp)
}

// ownEntry finds an entry of the log that this member has in a term. Only Raft's goroutines may call it.
func (s *Store) ownEntry(index, term uint64) (position, bool) {
	entries := s.readEntries(index, index)
	if r := s.disk.raft.Load(); entries == nil || r == nil || r.CurrentTerm() != term { // a later leader may have replaced it
		return position{}, false
	}
	return position{index, entries[0].Term}, true
}

// guardedSnapshots is the folder of snapshots as Raft sees it.
type guardedSnapshots struct {
	*snapStore
	disk *disk
}

// Create guards only a state that is known to be committed, because a leader may overrule a Replace. After
// a start or an installation, that takes the leader's next commit index.
func (g guardedSnapshots) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := g.snapStore.Create(version, index, term, c, cIndex, t)
	if r := g.disk.raft.Load(); err == nil && r != nil && index < r.AppliedIndex() && r.AppliedIndex() <= r.CommitIndex() {
		return outdatedSink{sink}, nil
	}
	return sink, err
}

// outdatedSink takes only the member's own snapshot, which may lag because it is not restored. Create cannot
// tell that from a leader's.
type outdatedSink struct{ raft.SnapshotSink }

func (outdatedSink) Write([]byte) (int, error) { return 0, errOutdatedSnapshot }

// ownSnapshot is a snapshot that this member takes.
type ownSnapshot struct{ raft.FSMSnapshot }

func (o ownSnapshot) Persist(sink raft.SnapshotSink) error {
	if outdated, ok := sink.(outdatedSink); ok {
		sink = outdated.SnapshotSink
	}
	return o.FSMSnapshot.Persist(sink)
}
