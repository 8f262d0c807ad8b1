package hold_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
)

// An id serves HTTP, and any instance calls it.
func ExampleInstance_transport() {
	var instance hold.Instance // a *node.Node or a *guest.Guest

	shop := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprintln(w, r.Host, "has", r.URL.Path) })
	if _, err := instance.Hold(context.Background(), "shop", hold.Handler{HTTP: shop}); err != nil {
		log.Fatal(err)
	}
	web := http.Client{Transport: instance.Transport()}
	resp, err := web.Get("http://shop/shoes")
	if err != nil {
		log.Fatal(err)
	}
	defer resp.Body.Close()
	fmt.Println(resp.Status)
}

// A room opens at its first call, and saves its state when its instance closes.
func Example() {
	data, err := os.MkdirTemp("", "example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(data)
	ctx := context.Background()
	n, err := node.Start(ctx, node.Config{Name: "a", Data: data, Bootstrap: true, Mesh: node.Bind{Bind: "127.0.0.1:0"}}, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer n.Close(ctx)

	open := func(_ context.Context, room *hold.Held) (hold.Handler, error) {
		visitors := 0
		return hold.Handler{
			Message: func(m client.Message) {
				visitors++
				m.Reply(fmt.Appendf(nil, "%s is visitor %d", m.Payload, visitors))
			},
			Finish: func(context.Context) { fmt.Println(room.ID().ID, "saves", visitors) },
		}, nil
	}
	if err := n.Declare(ctx, hold.Kind{Pattern: "room-*", Open: open}); err != nil {
		log.Fatal(err)
	}
	for _, name := range []string{"ann", "bob"} {
		reply, err := n.Request(ctx, client.ToClient("room-7"), []byte(name), client.WithTimeout(time.Minute))
		fmt.Println(string(reply.Payload), err)
	}

	// Output:
	// ann is visitor 1 <nil>
	// bob is visitor 2 <nil>
	// room-7 saves 2
}
