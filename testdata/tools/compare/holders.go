package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

var heldIDs = flag.Int("held", 10_000, "ids of each server in the rows on holders and look-ups")

const (
	holdersWindow = 1000 // messages in flight, half of them in each direction
	holdersSize   = 128
)

// holdersRow measures the default send between the ids of two servers. Each has one connection, to a node
// of its own: with a slot for each id, or with a subscription.
func holdersRow() rateRow {
	return rateRow{
		fmt.Sprintf("two holders with %s ids each, %s default sends at a time", thousands(*heldIDs), thousands(holdersWindow)),
		callersOf(twoHolders)(holdersWindow), "NATS", callersOf(twoSubscribers)(holdersWindow),
	}
}

// heldID names id i of a server.
func heldID(server, i int) string { return fmt.Sprint("s", server, "-", i) }

// eachOther lets half of the callers use each server, and call random ids of the other server.
func eachOther(call func(ctx context.Context, server int, to string, payload []byte) error) operation {
	var ids [2][]string
	for i := range 2 * *heldIDs {
		ids[i%2] = append(ids[i%2], heldID(i%2, i/2))
	}
	payload := make([]byte, holdersSize)
	return func(ctx context.Context, caller int) error {
		server := caller % 2
		return call(ctx, server, ids[1-server][rand.IntN(*heldIDs)], payload)
	}
}

func twoHolders(r *rig) (operation, error) {
	nodes, err := r.cluster(serverCount, 0)
	if err != nil {
		return nil, err
	}
	var holders [2]*holder
	for server := range holders {
		holders[server], err = dialHolder(nodes[server].tcp, holding{server: server, count: *heldIDs, instances: rand.Uint64(), attempt: 1})
		if err != nil {
			return nil, err
		}
		r.atStop(holders[server].close)
	}
	return eachOther(func(ctx context.Context, server int, to string, payload []byte) error {
		return holders[server].send(ctx, to, payload)
	}), nil
}

func twoSubscribers(r *rig) (operation, error) {
	cluster, err := plainNATS(r)
	if err != nil {
		return nil, err
	}
	clients := cluster.natsClients("tcp")
	var answering sync.WaitGroup
	ctx, stop := context.WithCancel(context.Background())
	r.atStop(func() {
		stop()
		answering.Wait()
		clients.close()
	})
	for server := range 2 {
		conn, err := clients.connect(server)
		if err != nil {
			return nil, err
		}
		requests := make(chan *nats.Msg, holdersWindow)
		answering.Go(func() { answerAll(ctx, requests) })
		for i := range *heldIDs {
			if _, err := conn.ChanSubscribe(heldID(server, i), requests); err != nil {
				return nil, err
			}
		}
	}
	for server, conn := range clients.conns { // subscriptions spread in their order
		err := eventually(func() error {
			_, err := conn.Request(heldID(1-server, *heldIDs-1), nil, time.Second)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return eachOther(func(ctx context.Context, server int, to string, payload []byte) error {
		_, err := clients.conns[server].RequestWithContext(ctx, to, payload)
		return err
	}), nil
}

// answerAll serves all subscriptions of a connection, as a holder's reader serves its slots.
func answerAll(ctx context.Context, requests <-chan *nats.Msg) {
	for {
		select {
		case m := <-requests:
			_ = m.Respond(nil) // the sender notices a missing answer
		case <-ctx.Done():
			return
		}
	}
}
