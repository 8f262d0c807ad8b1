package faults

import (
	"context"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// config configures a client that tries a random node first.
func (w *Workload) config(id string, random *rand.Rand) client.Config {
	cfg := client.Config{
		Client: id, DialContext: w.c.dial, ConcurrentDials: true, DialTimeout: 500 * time.Millisecond, LoginTimeout: 3 * time.Second,
		BackoffMin: 10 * time.Millisecond, BackoffMax: 200 * time.Millisecond,
	}
	for _, n := range w.nodesFrom(random) {
		cfg.Addrs = append(cfg.Addrs, n.ClientTCP)
	}
	return cfg
}

// repeat calls random nodes until one succeeds or the workload ends, and returns the number of
// failures. One call makes up to so many changes in the store.
func (w *Workload) repeat(random *rand.Rand, changes int64, call func(context.Context, *Node) error) (failures int) {
	for ; w.ctx.Err() == nil; failures++ {
		w.c.changes.Add(changes)
		ctx, cancel := context.WithTimeout(w.ctx, 3*time.Second)
		err := call(ctx, w.nodesFrom(random)[0])
		cancel()
		if err == nil {
			break
		}
		w.rest(random, 100*time.Millisecond)
	}
	return failures
}

// store sends a message that is to be stored for m.To, and calls done once, with the result.
func (c *Cluster) store(from *client.Client, m Stored, text string, timeout time.Duration, done func(Stored)) {
	m.Call = c.history.now()
	ended := func(r client.Result) {
		m.ID, m.Code, m.Why, m.Seq, m.At, m.Return = r.ID, r.Code, r.Text, r.Seq, r.At, c.history.now()
		done(m)
	}
	if _, err := from.SendToAsync(address(m.To), []byte(text), 0, timeout, ended, client.Keep()); err != nil {
		ended(client.Result{Code: wire.Unavailable, Text: err.Error()}) // it never left the SDK
	}
}

// countChange counts a message that is not for the readers. It leaves a gap in their numbers.
func (c *Cluster) countChange(m Stored) {
	if mayBeStored(m.Code) {
		c.changes.Add(1)
	}
}
