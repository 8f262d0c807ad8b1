package guest_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
)

// A worker without a disk holds an id whenever nobody else does.
func ExampleStart() {
	ctx := context.Background()
	g, err := guest.Start(ctx, guest.Config{Join: []string{"127.0.0.1:7900"}, Cluster: "rooms", Secret: os.Getenv("SECRET")}, slog.Default())
	if err != nil {
		log.Fatal(err)
	}
	defer g.Close()

	show := func(m client.Message) { fmt.Printf("%s: %s\n", m.From, m.Payload) }
	for {
		held, err := g.HoldWhenFree(ctx, "scheduler", hold.Handler{Message: show})
		if err != nil {
			log.Fatal(err)
		}
		<-held.Lost()
	}
}

// A guest runs agents on demand. Its node would usually be another process.
func Example() {
	const cluster, secret = "agents", "correct horse battery staple"
	data, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(data)
	ctx := context.Background()
	n, err := node.Start(ctx, node.Config{
		Name: "a", Data: data, Bootstrap: true, Mesh: node.Bind{Bind: "127.0.0.1:0"},
		Discover: node.Discover{Cluster: cluster, Secret: secret},
	}, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer n.Close(ctx)

	g, err := guest.Start(ctx, guest.Config{Join: []string{n.Addrs().Mesh}, Cluster: cluster, Secret: secret}, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer g.Close()
	open := func(_ context.Context, agent *hold.Held) (hold.Handler, error) {
		return hold.Handler{Message: func(m client.Message) { m.Reply([]byte(agent.ID().ID + " is ready")) }}, nil
	}
	if err := g.Declare(ctx, hold.Kind{Pattern: "agent-*", Open: open}); err != nil {
		log.Fatal(err)
	}
	reply, err := n.Request(ctx, client.ToClient("agent-7"), nil, client.WithTimeout(time.Minute))
	fmt.Println(string(reply.Payload), err)

	// Output: agent-7 is ready <nil>
}
