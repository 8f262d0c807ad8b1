package keep

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/node/internal/nostore"
	"imroute/raftfsm"
)

// Status describes a node's part in stored conversations.
type Status struct {
	Copy    bool   `cbor:"1,keyasint,omitempty"` // the node has a copy
	Writes  bool   `cbor:"2,keyasint,omitempty"` // it is the writer
	Changes uint64 `cbor:"4,keyasint,omitempty"` // in the copy
	// Changes that the sessions there have got, and the copy has not.
	Lag   uint64 `cbor:"5,keyasint,omitempty"`
	Bytes uint64 `cbor:"6,keyasint,omitempty"` // size of the copy without its log
	// 99th percentile of a durable write to the log.
	Fsync   time.Duration `cbor:"7,keyasint,omitempty"`
	Waiting int           `cbor:"8,keyasint,omitempty"` // ops of its clients without an answer
	Full    bool          `cbor:"9,keyasint,omitempty"` // its disk has no room for more messages
	// For how long the copy has lacked something.
	Behind time.Duration `cbor:"10,keyasint,omitempty"`
	// The copy counts for the majority that must store each message.
	Votes bool `cbor:"11,keyasint,omitempty"`
	// The node has a copy on its disk that is not open yet.
	Opening bool `cbor:"12,keyasint,omitempty"`
	// The copy has sessions or retained messages, which are no changes.
	Sessions bool `cbor:"13,keyasint,omitempty"`
}

// Status returns the present values of this node.
func (k *Keeper) Status() (st Status) {
	st.Waiting = k.line.Waiting()
	st.Full = k.full.Load()
	c := k.copy.Load()
	if c == nil {
		st.Opening = k.hasFolder()
		return st
	}
	life, last := c.life(), c.Last()
	st.Copy, st.Writes, st.Changes = true, c.IsLeader(), life.Count(last)
	if c.group != nil {
		st.Lag = lag(wire.Epoch(last), wire.Epoch(k.position.Load()))
		st.Bytes, st.Fsync = c.group.Size(), c.Stats().Fsync.Quantile(.99)
		ids, err := c.Voters()
		st.Sessions = hasSessions(c.group)
		st.Votes = err == nil && slices.Contains(ids, k.cfg.Self)
	}
	if st.Lag > 0 {
		st.Behind = clock.Now() - time.Duration(k.keptUp.Load())
	}
	return st
}

// lag estimates the changes between two positions. The numbers may have jumped in between, and
// the copy does not know how far.
func lag(copied, position wire.Epoch) uint64 {
	if position <= copied {
		return 0
	}
	if n := max(position.Counter(), copied.Counter()+1) - copied.Counter(); n < maxLag {
		return n
	}
	return 1
}

// maxLag is more changes than a copy can lag behind. A larger difference is a jump.
const maxLag = 1 << 32

// careRequest asks a node for its Status. Unless Check is 0, it also asks for the checksum of the
// copy as it was at that entry of the log.
type careRequest struct {
	Check uint64 `cbor:"1,keyasint,omitempty"`
	// Upgrade asks for what would keep the node from migrating the store, in Copy.Problem.
	Upgrade bool `cbor:"2,keyasint,omitempty"`
}

// Copy is what a node says of its part in stored conversations.
type Copy struct {
	Node   raftfsm.Node `cbor:"-"`
	Err    error        `cbor:"-"` // the node did not answer, or its copy is damaged
	Status `cbor:"1,keyasint"`
	Sum    uint64 `cbor:"2,keyasint,omitempty"` // after Verify: the same on all nodes with a copy
	Rows   int    `cbor:"3,keyasint,omitempty"`
	// Why the node cannot use the store, and what to do.
	Problem string `cbor:"4,keyasint,omitempty"`
}

// problem returns Copy.Problem. It asks the database if there is one.
func (k *Keeper) problem(ctx context.Context) string {
	switch c, wrong, trouble := k.copy.Load(), k.wrongStore(), k.trouble(); {
	case nostore.Built: // nobody expects it to store
	case wrong != nil:
		return wrong.Text
	case trouble != nil:
		return trouble.Error()
	case k.InDatabase() && c == nil:
		return "the node has no connection to the database yet"
	case k.writer.fenced.Load() && c.IsLeader():
		return fencedText
	case k.InDatabase():
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := c.Ask(ctx, history.Question{}, 0); err != nil {
			return strings.Join(strings.Fields(err.Error()), " ")
		}
	}
	return ""
}

func (k *Keeper) handleCare(ctx context.Context, _ wire.NodeID, q *careRequest) (r *Copy, err error) {
	if q.Upgrade {
		return &Copy{Problem: k.upgradeProblem(ctx)}, nil
	}
	r = &Copy{Problem: k.problem(ctx), Status: k.Status()}
	if c := k.copy.Load(); q.Check != 0 && c != nil && c.group != nil {
		r.Sum, r.Rows, err = c.group.Checksum(ctx, q.Check)
	}
	return r, err
}

// Nodes asks all nodes for their Status, and waits for two seconds at most. It returns nothing if
// no message was ever stored.
func (k *Keeper) Nodes(ctx context.Context) []Copy {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return k.askAll(ctx, careRequest{})
}

// Verify reads all copies completely, and compares them as they were at one moment. There are
// no copies before the first message.
func (k *Keeper) Verify(ctx context.Context) ([]Copy, error) {
	switch {
	case k.InDatabase():
		return nil, errDatabase
	case k.wrongStore() != nil:
		return nil, k.wrongStore()
	case !k.stores():
		return nil, nil
	}
	a, err := k.DoAll(ctx, defaultTimeout, history.Op{Kind: history.Check})
	if why := (*wire.Error)(nil); errors.As(err, &why) && why.Code == wire.Timeout {
		return nil, errNoWriter // a check may be repeated, so its outcome does not matter
	} else if err != nil {
		return nil, err
	}
	return k.askAll(ctx, careRequest{Check: uint64(a[0].Seq)}), nil
}

// askAll asks each node that can be reached.
func (k *Keeper) askAll(ctx context.Context, q careRequest) []Copy {
	if !k.stores() && k.wrongStore() == nil {
		return nil
	}
	nodes := k.cfg.Table.Nodes()
	all := make([]Copy, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		all[i].Node = node
		if node.ID != k.cfg.Self && !k.cfg.Mesh.Connected(node.ID) {
			all[i].Err = wire.Errorf(wire.Unavailable, "there is no connection to this node: start it again")
			continue
		}
		asking.Go(func() { all[i].Err = plain(k.cfg.Quorum.Ask(ctx, node.ID, wire.CallStore, &q, &all[i])) })
	}
	asking.Wait()
	return all
}

// plain replaces the details of a connection that broke or is silent.
func plain(err error) error {
	switch {
	case errors.Is(err, mesh.ErrUnreachable):
		return wire.Errorf(wire.Unavailable, "the connection to this node broke. If the node is starting, try again in a moment")
	case errors.Is(err, context.DeadlineExceeded):
		return wire.Errorf(wire.Timeout, "this node did not answer in time. If that continues, restart it")
	}
	return err
}

// InDatabase tells whether conversations are in a database that the nodes do not look after.
func (k *Keeper) InDatabase() bool {
	return k.cfg.Database != "" || nostore.Built && k.cfg.Table.Settings().Database
}

var (
	errNoWriter = wire.Errorf(wire.Unavailable, "no node writes to the stored conversations: start enough nodes to have a majority of the copies")
	errDatabase = wire.Errorf(wire.Refused, "the conversations are in a database: use its own tools, for example pg_dump")
)

// Copied returns the last change in this node's copy. It is 0 without one, and with a database.
func (k *Keeper) Copied() history.At {
	if c := k.copy.Load(); c != nil && c.group != nil {
		return c.Last()
	}
	return 0
}
