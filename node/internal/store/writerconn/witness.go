package writerconn

import (
	"context"

	"imroute/mesh/wire"
)

// Witness is a node that asks the writer, with its term in the Raft group that elects the writer. It has
// read the term after its query began, so the writer may count it as a confirmation.
type Witness struct {
	Node wire.NodeID
	Term uint64 // 0: the node is not in that group
}

type witnessKey struct{}

// WithWitness returns the context in which the writer answers one query of w.
func WithWitness(ctx context.Context, w Witness) context.Context {
	return context.WithValue(ctx, witnessKey{}, w)
}

// WitnessOf returns the witness of a query, or the zero value.
func WitnessOf(ctx context.Context) Witness {
	w, _ := ctx.Value(witnessKey{}).(Witness)
	return w
}
