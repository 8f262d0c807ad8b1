package persist

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store/mqttstate"
)

// Clients that store nothing need the store in two places: a clean start discards what an earlier
// connection has left, and a subscription reads the retained messages. During an outage both are put
// off until the store is back.

// ErrOutage is the error of a read that can wait for AwaitStore.
var ErrOutage = &wire.Error{Code: wire.Unavailable, Text: "the store has no writer at the moment"}

const (
	// outageAfter is how long a node has no writer before that is an outage. Most changes of writer
	// take less.
	outageAfter = 3 * time.Second
	// maxPutOff bounds the clean starts that a node remembers. It refuses further ones.
	maxPutOff = 1 << 18
	// settledAtOnce is how many of them it carries out at a time.
	settledAtOnce = 32
)

// outage knows whether the store is away. Its methods are safe for concurrent use.
type outage struct {
	mu     sync.Mutex
	usable context.Context // ends when an outage begins
	begin  context.CancelFunc
	over   chan struct{}                // closed when it ends
	putOff map[wire.ClientID]wire.Epoch // the last clean start of each client
}

func newOutage() *outage {
	o := &outage{over: make(chan struct{}), putOff: map[wire.ClientID]wire.Epoch{}}
	o.usable, o.begin = context.WithCancel(context.Background())
	return o
}

// set begins or ends an outage, and reports whether that is a change.
func (o *outage) set(away bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case away == (o.usable.Err() != nil):
		return false
	case away:
		o.begin()
	default:
		close(o.over)
		o.over = make(chan struct{})
		o.usable, o.begin = context.WithCancel(context.Background())
	}
	return true
}

func (o *outage) state() (usable context.Context, over <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.usable, o.over
}

// unless calls f, but returns ErrOutage during an outage. One that begins meanwhile ends the call.
func (o *outage) unless(ctx context.Context, f func(context.Context) error) error {
	usable, _ := o.state()
	if usable.Err() != nil {
		return ErrOutage
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(usable, cancel)()
	err := f(ctx)
	if err != nil && usable.Err() != nil {
		return ErrOutage
	}
	return err
}

// AwaitStore returns when there is no outage, or when done is closed.
func (st *Store) AwaitStore(done <-chan struct{}) {
	if usable, over := st.outage.state(); usable.Err() != nil {
		select {
		case <-over:
		case <-done:
		}
	}
}

// watchOutages counts its own ticks, so that a pause of the process is no outage.
func (st *Store) watchOutages() {
	for without := time.Duration(0); clock.Tick(st.ctx, maintenanceTick); {
		if without += maintenanceTick; st.cfg.Coordinator.Writer() != 0 {
			without = 0
		}
		away := without >= outageAfter
		if st.outage.set(away) {
			st.cfg.Log.Debug("an outage of the store begins or ends", "ok", !away)
		}
		if without == 0 {
			st.settleCleanStarts()
		}
	}
}

// startClean is Open for a clean connection during an outage.
func (st *Store) startClean(ctx context.Context, client wire.ClientID, epoch wire.Epoch) error {
	// A writer that has lost its database may still know that there is nothing to discard.
	r := &reply{}
	err := st.reads.AskNow(ctx, &question{Head: &mqttstate.HeadQuestion{Tenant: client.Tenant, ID: client.ID}}, r)
	if err == nil && r.Head.Number == 0 {
		return nil
	}
	o := st.outage
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, known := o.putOff[client]; !known && len(o.putOff) >= maxPutOff {
		return wire.Errorf(wire.Unavailable, "the store has no writer, and too many clean sessions wait for it")
	}
	o.putOff[client] = max(o.putOff[client], epoch)
	return nil
}

// settleCleanStarts carries out those that were put off. It gives up when the writer is gone again.
func (st *Store) settleCleanStarts() {
	var all errgroup.Group
	all.SetLimit(settledAtOnce)
	for _, client := range st.outage.waiting() {
		if st.cfg.Coordinator.Writer() == 0 || st.ctx.Err() != nil {
			break
		}
		all.Go(func() error { return st.settleCleanStart(st.ctx, client) })
	}
	if err := all.Wait(); err != nil {
		st.cfg.Log.Debug("discarding the sessions of clean starts failed; trying again", "err", err)
	}
}

func (o *outage) waiting() (clients []wire.ClientID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for client := range o.putOff {
		clients = append(clients, client)
	}
	return clients
}

// settleCleanStart discards a client's session if a clean start of it was put off. The MQTT state spares a
// session that a later connection has opened.
func (st *Store) settleCleanStart(ctx context.Context, client wire.ClientID) error {
	o := st.outage
	o.mu.Lock()
	epoch, waits := o.putOff[client]
	o.mu.Unlock()
	if !waits {
		return nil
	}
	h, err := st.awaitClose(ctx, st.reads, client, epoch)
	if err == nil && h.Number != 0 {
		err = st.newSession(client, epoch, nil).open(ctx, &Options{CleanStart: true})
	}
	if err != nil && !hasCode(err, wire.NotOwner) {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.putOff[client] == epoch {
		delete(o.putOff, client)
	}
	return nil
}
