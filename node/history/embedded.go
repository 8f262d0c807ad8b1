package history

import (
	"context"
	"io"
	"time"

	"imroute/node/internal/history"

	"imroute/mesh/wire"
	"imroute/node/internal/history/embedded"
	"imroute/node/internal/history/ledger"
	"imroute/raftfsm/store"
)

// How to open a Group or a State.
type (
	GroupConfig = embedded.GroupConfig
	StateConfig = embedded.StateConfig
)

// Group is a node's member of the Raft group that stores conversations. It is a Store.
type Group struct {
	*store.Store
	groupMethods
	group *embedded.Group
}

// groupMethods are the released methods that an embedded.Group still has.
type groupMethods interface {
	Append(ops []Op, done func([]Answer, error))
	Feed(ctx context.Context, after At) ([]Change, error)
	Last() At
	Life() Life
	Outdated(ctx context.Context, now time.Time, from []byte) (ops []Op, next []byte, err error)
	IdleSenders(ctx context.Context, now time.Time, from uint64) (IdleSenders, error)
	Pushed(ctx context.Context, since time.Time) (At, error)
	ReadLedger(ctx context.Context, read func(*ledger.Ledger, ledger.Rows) error) error
	Repeats(o *Op) bool
	NeedsUpgrade() bool
	Size() uint64
	Free(ctx context.Context) error
	Backup() (io.ReadCloser, int64, error)
	RestoreBackup(ctx context.Context, r io.Reader) error
	Checksum(ctx context.Context, index uint64) (sum uint64, rows int, err error)
}

// OpenGroup opens a folder, or makes it.
func OpenGroup(cfg GroupConfig) (*Group, error) {
	g, err := embedded.OpenGroup(cfg)
	if err != nil {
		return nil, err
	}
	return &Group{Store: g.Store, groupMethods: g, group: g}, nil
}

// Ask implements Store.
func (g *Group) Ask(ctx context.Context, q Question, known At) (Reply, error) {
	return g.group.Ask(ctx, history.StoreQueryOf(q), known)
}

// Close ends the member. What it stored stays.
func (g *Group) Close() error { return g.group.Close() }

// Recover makes a stopped member the member of a group that has only these voters.
func Recover(cfg GroupConfig, voters []wire.NodeID) error { return embedded.Recover(cfg, voters) }

// State is the stored conversations of one member, on its disk.
type State struct {
	stateMethods
	state *embedded.State
}

// stateMethods are the released methods that an embedded.State still has.
type stateMethods interface {
	Apply(index uint64, at time.Time, ops []Op) ([]Answer, error)
	Feed(after At) ([]Change, error)
	Outdated(now time.Time, from []byte) (ops []Op, next []byte, err error)
	Index() uint64
	Last() At
	Size() uint64
	Free(ctx context.Context) error
	Flush() error
	Close() error
}

// OpenState opens a folder, or makes it.
func OpenState(cfg StateConfig) (*State, error) {
	s, err := embedded.OpenState(cfg)
	if err != nil {
		return nil, err
	}
	return &State{stateMethods: s, state: s}, nil
}

// Ask answers a question. A state that lags behind known returns ErrBehind.
func (s *State) Ask(q Question, known At) (Reply, error) {
	return s.state.Ask(history.StoreQueryOf(q), known)
}
