// Shop runs the wallets and orders of package sales in any number of instances:
//
//	curl localhost:8000/wallets/ann/credit -d 10
//	curl localhost:8000/wallets/ann/transfer -d '{"To": "bob", "Amount": 2}' -H 'Idempotency-Key: gift-1'
//	curl localhost:8000/orders/1 -d '{"Item": "tea", "Price": 3, "SecondsToPay": 60}'
//	curl localhost:8000/wallets/ann/pay -d '{"To": "1", "Amount": 3}'
//	curl localhost:8000/orders/1
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"imroute/docs/examples/shop/sales"
	"imroute/node"
	"imroute/node/guest"
)

var (
	listen  = flag.String("listen", "127.0.0.1:8000", "address for callers")
	mesh    = flag.String("mesh", "127.0.0.1:7900", "address of this instance for the others")
	join    = flag.String("join", "127.0.0.1:7900", "mesh addresses of the nodes")
	cluster = flag.String("cluster", "imroute", "name of the cluster")
	data    = flag.String("data", "shop-data", "data folder of this instance; empty for a guest")
	admin   = flag.String("admin", "", "address for imctl")
	store   = flag.String("store", "", "address of a PostgreSQL database; default: the data folders")
	carrier = flag.String("carrier", "", "URL at which parcels are booked; default: they are only logged")
)

// start makes this instance a node, or a guest of other nodes if it has no data folder.
func start(ctx context.Context) (node.Instance, error) {
	nodes, secret := strings.Split(*join, ","), os.Getenv("IMROUTE_SECRET")
	if *data == "" {
		return guest.Start(ctx, guest.Config{Join: nodes, Cluster: *cluster, Secret: secret}, slog.Default())
	}
	return node.Start(ctx, node.Config{
		Data: *data, Store: *store, Mesh: node.Bind{Bind: *mesh}, Admin: node.Bind{Bind: *admin},
		Join: nodes, Discover: node.Discover{Cluster: *cluster, Secret: secret},
	}, slog.Default())
}

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	n, err := start(ctx)
	check(err)
	check(sales.Declare(ctx, n, book))

	listener, err := net.Listen("tcp", *listen)
	check(err)
	server := &http.Server{Handler: sales.Handler(n)}
	go server.Serve(listener)
	fmt.Println("ready")

	select {
	case <-ctx.Done():
	case <-n.Done(): // an operator has restarted or removed the node, or its disk has failed
	}
	stopping, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	server.Shutdown(stopping) // the running calls get their answers
	check(n.Stop(stopping))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
