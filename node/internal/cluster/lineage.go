package cluster

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/datadir"
)

// A recovery (imctl raft recover) forks the history. The members that were given up may have
// entries, and even commit some among themselves, that the recovered cluster does not know. Raft
// cannot tell them apart: it trusts terms and indexes, and a follower never takes back what it has
// applied.
//
// Each node therefore remembers its lineage: the recovery from which its Raft state descends. No
// Raft message passes between two lineages. Neither side stops, because each may have acknowledged
// changes that the other lacks. They report each other, and an operator chooses.

// otherLineage describes a recent contact with the other side of a recovery, with the remedy. It is empty if there was none.
func (s *Self) otherLineage() string {
	const giveUp = "At the cluster that you do not keep, run `imctl cluster give-up` if the nodes have a secret. " +
		"Otherwise stop its nodes, save its data with `imctl cluster backup FILE --data DIR`, and let them join with new data folders"
	if s.laterLineage.Load().isRecent() {
		return "another cluster was recovered from this one with `imctl raft recover`, and each may have changes that the other lacks. " +
			"If the file for that command names this node, stop the node, and recover it with the same file and --generation. " + giveUp
	}
	if earlier := s.earlierLineage.Load(); earlier.isRecent() {
		return "another cluster, from which this one was recovered, still works (" + earlier.addr + "), " +
			"and each may have changes that the other lacks. " + giveUp
	}
	return ""
}

// errLineage refuses a stream.
var errLineage = errors.New("raft: the peer descends from another recovery of the cluster")

// Lineage wraps Raft's streams: both ends exchange their lineages before anything else.
type Lineage struct {
	raft.StreamLayer
	dir   *datadir.Dir
	log   *slog.Logger
	empty func() bool
	// givenUp has the members without which this very folder was recovered; empty: it was not, or they are unknown.
	givenUp string

	mu       sync.Mutex
	own      datadir.Recovered
	reported datadir.Recovered // the other lineage that was logged last
}

// NewLineage returns this node's lineage: the recovery from which its Raft state descends, as dir
// remembers it. Empty tells whether the node has no Raft state yet. Such a node takes on the
// lineage of the leader that sends it some.
func NewLineage(dir *datadir.Dir, streams raft.StreamLayer, log *slog.Logger, empty func() bool) (*Lineage, error) {
	own, err := dir.Recovered()
	if err != nil {
		return nil, err
	}
	if own.Pending {
		return nil, fmt.Errorf("recovering %s was interrupted: run `imctl raft recover` on it again, with the same file, before it is started", dir.Path())
	}
	givenUp, _ := dir.Secret(datadir.GivenUp) // most folders have none
	return &Lineage{StreamLayer: streams, dir: dir, log: log, empty: empty, own: own, givenUp: string(givenUp)}, nil
}

// checkRecovery hides a node that was recovered from an outdated state from its cluster, whose nodes would report the
// recovery. A peer of an earlier lineage is spared if the recovery gave up none of
// its voters, and did not know some of them.
func (l *Lineage) checkRecovery(theirs mesh.Standing, known func(wire.NodeID) bool) error {
	if l.givenUp == "" || theirs.Lineage == 0 || theirs.Lineage >= l.Count() {
		return nil
	}
	voters := theirs.Quorum.Voters
	if slices.ContainsFunc(voters, func(id wire.NodeID) bool { return strings.Contains(l.givenUp, id.String()) }) ||
		!slices.ContainsFunc(voters, func(id wire.NodeID) bool { return !known(id) }) {
		return nil
	}
	return errors.New("this node was recovered from a state that lacks the peer's voters")
}

// Generation is the generation that the recovered cluster has to begin; 0: it was never recovered.
func (l *Lineage) Generation() uint16 { return l.get().Generation }

// Generation is that of this node's Lineage.
func (m *Member) Generation() uint16 { return m.Lineage.Generation() }

// Count is the number of recoveries that this node's Raft state descends from, plus one; 0: it has
// no state yet.
func (l *Lineage) Count() uint32 {
	if l.empty() {
		return 0
	}
	return uint32(l.Generation()) + 1
}

func (l *Lineage) get() datadir.Recovered {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.own
}

// Accept waits for a peer's stream. The lineages are compared at the first Read, so that a slow
// peer delays no other.
func (l *Lineage) Accept() (net.Conn, error) {
	c, err := l.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return &lineageConn{Conn: c, lineage: l, accepted: true}, nil
}

// Dial opens a stream and sends this node's lineage. The peer's is compared at the first Read.
func (l *Lineage) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	c, err := l.StreamLayer.Dial(addr, timeout)
	if err != nil {
		return nil, err
	}
	conn := &lineageConn{Conn: c, lineage: l}
	if err := conn.send(timeout); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return conn, nil
}

// check compares a peer's lineage with this node's.
func (l *Lineage) check(peer net.Addr, theirs datadir.Recovered, accepted bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if theirs == l.own {
		return nil
	}
	newer := theirs.Generation > l.own.Generation
	// Only a leader dials a node without state, and only one that has joined the leader's cluster.
	if accepted && newer && l.empty() {
		if err := l.dir.SetRecovered(theirs); err != nil {
			return err
		}
		l.own = theirs
		return nil
	}
	if theirs != l.reported {
		l.reported = theirs
		hint := "`imctl cluster health` at the peer explains what to do"
		if newer {
			hint = "`imctl cluster health` explains what to do"
		} else if theirs.Generation == l.own.Generation {
			hint = "both were recovered, but with different files or from different states: recover both again with the same --peers and the same, higher --generation"
		}
		l.log.Error("a peer of another recovery is refused", "peer", peer, "generation", theirs.Generation, "own_generation", l.own.Generation, "hint", hint)
	}
	return errLineage
}

// lineageConn is a stream that begins with a lineage in each direction. Raft reads from a stream in
// one goroutine.
type lineageConn struct {
	net.Conn
	lineage  *Lineage
	accepted bool
	checked  bool
}

const (
	lineageSize    = 16 // generation u64 · mark u64, big-endian
	lineageTimeout = 5 * time.Second
)

func (c *lineageConn) send(timeout time.Duration) error {
	own := c.lineage.get()
	b := binary.BigEndian.AppendUint64(make([]byte, 0, lineageSize), uint64(own.Generation))
	b = binary.BigEndian.AppendUint64(b, own.Mark)
	if err := c.SetWriteDeadline(time.Now().Add(cmp.Or(timeout, lineageTimeout))); err != nil {
		return err
	}
	if _, err := c.Write(b); err != nil {
		return err
	}
	return c.SetWriteDeadline(time.Time{})
}

// Read returns what follows the peer's lineage, or an error if the lineages differ.
func (c *lineageConn) Read(b []byte) (int, error) {
	if c.checked {
		return c.Conn.Read(b)
	}
	var h [lineageSize]byte
	if _, err := io.ReadFull(c.Conn, h[:]); err != nil {
		return 0, err
	}
	g := binary.BigEndian.Uint64(h[:])
	if g > 1<<16-1 {
		return 0, fmt.Errorf("raft: a peer speaks of generation %d", g)
	}
	err := c.lineage.check(c.RemoteAddr(), datadir.Recovered{Generation: uint16(g), Mark: binary.BigEndian.Uint64(h[8:])}, c.accepted)
	if c.accepted {
		// The dialler gets this node's lineage even if it is refused.
		err = cmp.Or(err, c.send(0))
	}
	if err != nil {
		return 0, err
	}
	c.checked = true
	return c.Conn.Read(b)
}
