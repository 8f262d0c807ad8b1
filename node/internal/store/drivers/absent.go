//go:build imroute_nostore

package drivers

import (
	"context"
	"errors"
	"io"

	"imroute/mesh/wire"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Choose returns a driver that never opens. The node reads through the writer, if the others have one.
func Choose(host store.Host, _ store.Peers, _ store.Local) store.Driver { return &absent{host} }

// Recover does nothing, because the node has no copy.
func Recover(string, bool, raftgroup.Config, []wire.NodeID) error { return nil }

// BackupScratch fails, because this program cannot read a copy.
func BackupScratch(context.Context, string, raftgroup.Config) (io.ReadCloser, int64, error) {
	return nil, 0, nostore.ErrRefused
}

// absent implements store.Driver for a node without a store. It takes the cluster's choice from the
// routing table.
type absent struct{ store.Host }

func (a *absent) inDatabase() bool { return a.Table.Settings().Database }

func (a *absent) Exists() bool  { return a.inDatabase() || a.OnNodes() }
func (a *absent) OnNodes() bool { return len(a.Table.Settings().History) > 0 }

func (a *absent) Election() *raftgroup.Store {
	if a.inDatabase() {
		return a.Routing
	}
	return nil
}

func (a *absent) Verifiable() error {
	if a.inDatabase() {
		return store.ErrDatabase
	}
	return nil
}

func (a *absent) Generation(context.Context) (uint16, error) {
	if a.inDatabase() {
		return 0, nostore.ErrRefused
	}
	return 0, nil
}

func (*absent) Mismatch() *wire.Error           { return nil }
func (*absent) Storage() store.Storage          { return nil }
func (*absent) Reconcile(context.Context) error { return nil }
func (*absent) Repair(context.Context)          {}
func (*absent) Close() error                    { return nil }
func (*absent) Status() store.Status            { return store.Status{} }
func (*absent) Full() bool                      { return false }
func (*absent) Failure() *store.Failure         { return nil }
func (*absent) Problem(context.Context) string  { return "" }
func (*absent) Copied() store.At                { return 0 }
func (*absent) Compact()                        {}
func (*absent) Filling() bool                   { return false }

func (a *absent) Versions() raftfsm.Versions {
	if a.Exists() {
		return raftfsm.UnknownVersions()
	}
	return nil
}

// RehearseUpgrade leaves the decision about a database to the nodes that can connect to it.
func (a *absent) RehearseUpgrade(context.Context) error {
	if a.Table.Settings().Database {
		return errors.New("this program was built without the store: start a node that has --store with this version")
	}
	return nil
}

func (*absent) Inspect(context.Context) error                        { return nil }
func (*absent) Dismiss(context.Context, wire.NodeID) (uint64, error) { return 0, store.ErrNotWriter }

func (*absent) Lost(context.Context) bool             { return false }
func (*absent) AcknowledgeLoss(context.Context) error { return nostore.ErrRefused }
