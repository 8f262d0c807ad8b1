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
func holdersRow() row {
	return row{
		name: fmt.Sprintf("two holders with %s ids each, %s default sends at a time", thousands(*heldIDs), thousands(holdersWindow)), peerName: "NATS",
		ours: measureHolders, peer: measureSubscribers,
	}
}

// heldID names id i of a server.
func heldID(server, i int) string { return fmt.Sprint("s", server, "-", i) }

// addCalls adds the loops of one server, which calls random ids of the other one.
func (r *run) addCalls(server int, call func(ctx context.Context, to string, payload []byte) error) {
	others := make([]string, *heldIDs)
	for i := range others {
		others[i] = heldID(1-server, i)
	}
	for range holdersWindow / 2 {
		r.roundTrips(func(ctx context.Context, payload []byte) error {
			return call(ctx, others[rand.IntN(len(others))], payload)
		})
	}
}

func measureHolders() (result, error) {
	var rig rig
	defer rig.stop()
	nodes, err := rig.cluster(serverCount, 0)
	if err != nil {
		return result{}, err
	}
	r := &run{work: work{size: holdersSize}}
	for server := range 2 {
		h, err := dialHolder(nodes[server].tcp, holding{server: server, count: *heldIDs, instances: rand.Uint64(), attempt: 1})
		if err != nil {
			return result{}, err
		}
		rig.atStop(h.close)
		r.addCalls(server, h.send)
	}
	return r.measure()
}

func measureSubscribers() (result, error) {
	r := &run{work: work{size: holdersSize}, servers: &servers{}}
	defer r.servers.stop()
	if err := r.servers.start(false); err != nil {
		return result{}, err
	}
	var answering sync.WaitGroup
	defer answering.Wait()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	for server := range 2 {
		conn, err := r.servers.connect(server)
		if err != nil {
			return result{}, err
		}
		requests := make(chan *nats.Msg, holdersWindow)
		answering.Go(func() { answerAll(ctx, requests) })
		for i := range *heldIDs {
			if _, err := conn.ChanSubscribe(heldID(server, i), requests); err != nil {
				return result{}, err
			}
		}
		r.addCalls(server, func(ctx context.Context, to string, payload []byte) error {
			_, err := conn.RequestWithContext(ctx, to, payload)
			return err
		})
	}
	for server, conn := range r.servers.conns { // subscriptions spread in their order
		err := eventually(func() error {
			_, err := conn.Request(heldID(1-server, *heldIDs-1), nil, time.Second)
			return err
		})
		if err != nil {
			return result{}, err
		}
	}
	return r.measure()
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
