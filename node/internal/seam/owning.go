package seam

import (
	"context"
	"time"

	"imroute/mesh/wire"
)

// Owning has the methods that *own.Life cannot export.
type Owning interface {
	// Hold is that of the Life, for an own.Holder. met reports whether the id may have had another holder
	// during the call.
	Hold(ctx context.Context, holder any, ifFree bool, waiting func(time.Duration)) (epoch wire.Epoch, met bool, err error)

	// Agreed returns an index of the log that covers every operation whose answer was handed out.
	Agreed() uint64

	// Gather announces several operations that should share a batch. The next batch waits for Flush or
	// for a registration, but only for a moment. Neither method blocks.
	Gather()
	Flush()
}

// OwningOf adapts an *own.Life. That package sets it.
var OwningOf func(life any) Owning

// StoreTerm returns the term of a *keep.Keeper's node in the Raft group that elects the writer, or 0. That
// package sets it.
var StoreTerm func(keeper any) uint64
