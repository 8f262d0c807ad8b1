package embedded

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// fakeNode is the disk and the peers of a driver whose node has had a copy. Two copies suffice.
type fakeNode struct {
	store.Peers
	store.Local
	store.Redundancy

	free                uint64
	position            store.At
	voters              []wire.NodeID
	surveyed, inspected []store.Copy
}

// driver returns the driver of the node with this id, which keeps a reserve of so many bytes.
func (f *fakeNode) driver(t *testing.T, self wire.NodeID, reserve uint64) *driver {
	host := store.Host{Self: self, Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Table: raftfsm.NewFSM(raftfsm.FSMConfig{}), Disk: f}
	host.Redundancy, host.Capacity.MinFree = f, reserve/4
	return NewDriver(host, f, f).(*driver)
}

func (f *fakeNode) Free() (uint64, error)                { return f.free, nil }
func (*fakeNode) HasSecret(datadir.Secret) bool          { return true }
func (*fakeNode) SetSecret(datadir.Secret, []byte) error { return errors.New("the disk is full") }

func (f *fakeNode) Position() store.At                                { return f.position }
func (f *fakeNode) Voters() ([]wire.NodeID, error)                    { return f.voters, nil }
func (f *fakeNode) Survey(context.Context) []store.Copy               { return f.surveyed }
func (f *fakeNode) InspectAll(context.Context) []store.Copy           { return f.inspected }
func (*fakeNode) CopiesSuffice(sound []store.Copy) bool               { return len(sound) >= 2 }
func (*fakeNode) AskToCompact(context.Context, wire.NodeID)           {}
func (*fakeNode) Resign(context.Context, wire.NodeID) (uint64, error) { return 7, nil }
