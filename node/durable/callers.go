package durable

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"

	"imroute/node/internal/base/work"
)

// What a method changes through Call or Send would stay if its turn failed, and happen again if that ran again. So both must know
// when a method calls them. Its context says so. For a call with another context, the goroutine does: it has the mark of the
// id's handlers, and so has each goroutine that it starts.
//
// A goroutine counts as its method also after that has returned. Otherwise a race would decide whether its call is refused.

// callChain has the ids whose turns wait for each other. The last one is that of the method.
type callChain []string

type chainKey struct{}

// latestChain has the chain of an id's running or last turn.
type latestChain = atomic.Pointer[callChain]

// chains has the *latestChain of each open id, by the mark of its handlers.
var chains sync.Map

// claimMark must run in a handler of the id.
func (id *openID) claimMark() {
	id.chain = new(latestChain)
	if mark := work.CurrentMark(); mark != nil {
		chains.Store(mark, id.chain)
		runtime.AddCleanup(id, chains.Delete, mark) // a method may still be running when its id is lost
	}
}

// callersOf returns nil unless a method is calling.
func callersOf(ctx context.Context) callChain {
	if chain, ok := ctx.Value(chainKey{}).(callChain); ok {
		return chain
	}
	if latest, ok := chains.Load(work.CurrentMark()); ok {
		if chain := latest.(*latestChain).Load(); chain != nil {
			return *chain
		}
	}
	return nil
}
