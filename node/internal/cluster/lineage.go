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
// Raft message passes between two lineages. A node with the lower generation learns at the first
// contact that it was given up, and stops.

// ErrGivenUp ends a node whose cluster was recovered without it.
var ErrGivenUp = errors.New("the cluster was recovered after a lost majority, and this node's data is from before that: " +
	"if the file that was given to `imctl raft recover` names this node, run it here with the same file and the --generation that it named, " +
	"and start the node again; otherwise keep a copy, which may have later messages, " +
	"then empty its data folder and let it join again as a new member (--join HOST:PORT --token-file FILE)")

// errNeedlessRecovery ends a recovered node whose cluster has never lost its majority.
var errNeedlessRecovery error = needlessRecoveryError{}

type needlessRecoveryError struct{}

func (needlessRecoveryError) Error() string {
	return "`imctl raft recover` was run on this node, but its cluster works, with voters that joined after this node's last contact: " +
		"keep a copy of the data folder, which has what was stored here since, " +
		"then empty it and let the node join again as a new member, with a token or the cluster's secret"
}

func (needlessRecoveryError) Unwrap() error { return ErrGivenUp }

// errLineage refuses a stream.
var errLineage = errors.New("raft: the peer descends from another recovery of the cluster")

// Lineage wraps Raft's streams: both ends exchange their lineages before anything else.
type Lineage struct {
	raft.StreamLayer
	dir   *datadir.Dir
	log   *slog.Logger
	empty func() bool
	stop  func(error)
	// givenUp has the members without which this very folder was recovered; empty: it was not, or they are unknown.
	givenUp string

	mu       sync.Mutex
	own      datadir.Recovered
	reported datadir.Recovered // the other lineage that was logged last
}

// NewLineage returns this node's lineage: the recovery from which its Raft state descends, as dir
// remembers it. Empty tells whether the node has no Raft state yet. Such a node takes on the
// lineage of the leader that sends it some. Stop is called with ErrGivenUp.
func NewLineage(dir *datadir.Dir, streams raft.StreamLayer, log *slog.Logger, empty func() bool, stop func(error)) (*Lineage, error) {
	own, err := dir.Recovered()
	if err != nil {
		return nil, err
	}
	if own.Pending {
		return nil, fmt.Errorf("recovering %s was interrupted: run `imctl raft recover` on it again, with the same file, before it is started", dir.Path())
	}
	givenUp, _ := dir.Secret(datadir.GivenUp) // most folders have none
	return &Lineage{StreamLayer: streams, dir: dir, log: log, empty: empty, stop: stop, own: own, givenUp: string(givenUp)}, nil
}

// checkRecovery keeps a node that was recovered from an outdated state away from its cluster, which it would stop.
// A peer of an earlier lineage is spared if the recovery gave up none of its voters, and did not know some of
// them. If the peer's majority works too, the recovery was a mistake, and with mayStop this node stops.
func (l *Lineage) checkRecovery(theirs mesh.Standing, known func(wire.NodeID) bool, mayStop bool) error {
	if l.givenUp == "" || theirs.Lineage == 0 || theirs.Lineage >= l.Count() {
		return nil
	}
	voters := theirs.Quorum.Voters
	if slices.ContainsFunc(voters, func(id wire.NodeID) bool { return strings.Contains(l.givenUp, id.String()) }) ||
		!slices.ContainsFunc(voters, func(id wire.NodeID) bool { return !known(id) }) {
		return nil
	}
	if theirs.Quorum.Works && mayStop {
		l.stop(errNeedlessRecovery)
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
		text, hint := "a peer of another recovery is refused", "it was given up: move its data folder aside and let it join again"
		if newer {
			text, hint = "the cluster was recovered without this node", "see the end of this node"
		} else if theirs.Generation == l.own.Generation {
			hint = "both were recovered, but with different files or from different states: recover both again with the same --peers and the same, higher --generation"
		}
		l.log.Error(text, "peer", peer, "generation", theirs.Generation, "own_generation", l.own.Generation, "hint", hint)
	}
	if newer {
		l.stop(ErrGivenUp)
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
