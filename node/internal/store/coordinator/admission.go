package coordinator

import (
	"context"
	"sync"

	"imroute/node/internal/store"
)

// requestsAtOnce bounds the syncs that a node has begun, and likewise the other queries of clients.
const requestsAtOnce = 64

// admission is where a crowd of clients waits. A request may need several reads. It waits here once, and
// its reads then find the queue of writerconn.Reader short. Syncs have their own queue, so that returning devices
// do not hold up the connected ones.
type admission struct{ syncs, queries store.Turns }

func newAdmission() admission {
	return admission{make(store.Turns, requestsAtOnce), make(store.Turns, requestsAtOnce)}
}

// admit waits for one of some turns, and returns the context for a request's reads. done may be called
// repeatedly. It must be called before anything waits for the client.
func (k *Coordinator) admit(turns store.Turns) (_ context.Context, done func(), _ error) {
	ctx, release, err := turns.TakeWithin(k.ctx, defaultTimeout)
	if err != nil {
		return nil, nil, notCurrent(err)
	}
	return ctx, sync.OnceFunc(release), nil
}
