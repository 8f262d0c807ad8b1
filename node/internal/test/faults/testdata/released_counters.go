// TestRollingUpgrade builds this program with the library of the last release. It has the counters of committingKind
// under the pattern "released-*", and runs as a guest until it is killed:
//
//	released_counters CLUSTER SECRET NODE...
package main

import (
	"context"
	"log"
	"os"
	"strconv"

	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
)

func main() {
	ctx := context.Background()
	g, err := guest.Start(ctx, guest.Config{Cluster: os.Args[1], Secret: os.Args[2], Join: os.Args[3:], Name: "released"}, nil)
	if err != nil {
		log.Fatal(err)
	}
	if err := g.Declare(ctx, hold.Kind{Pattern: "released-*", Sync: &hold.Sync{}, Open: openCounter}); err != nil {
		log.Fatal(err)
	}
	<-g.Done()
	log.Fatal("the guest has ended")
}

func openCounter(ctx context.Context, h *hold.Held) (hold.Handler, error) {
	state, err := h.Load(ctx)
	n, _ := strconv.Atoi(string(state)) // a new counter has no state
	return hold.Handler{Message: func(m client.Message) {
		if len(m.Payload) > 0 {
			m.Reply([]byte(strconv.Itoa(n)))
			return
		}
		n++
		_ = h.Commit(m, []byte(strconv.Itoa(n)), []byte(strconv.Itoa(n))) // the caller gets the error
	}}, err
}
