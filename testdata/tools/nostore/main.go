// Command nostore is a program that only holds an id. The tests of node/internal/base/nostore build it
// with the tag imroute_nostore.
//
// It reads a node.Config as JSON, prints the node's addresses as JSON, and runs until its input ends.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"

	"imroute/node"
	"imroute/node/client"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) (err error) {
	var cfg node.Config
	if err := json.NewDecoder(os.Stdin).Decode(&cfg); err != nil {
		return err
	}
	n, err := node.Start(ctx, cfg, slog.Default())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close(ctx)) }()
	if _, err := n.Hold(ctx, "room", node.Handler{Message: func(client.Message) {}}); err != nil {
		return err
	}
	open := func(context.Context, *node.Held) (node.Handler, error) { return node.Handler{}, nil }
	if err := n.Declare(ctx, node.Kind{Pattern: "job-*", Sync: &node.Sync{}, Open: open}); !errors.Is(err, client.ErrRefused) {
		return fmt.Errorf("a kind with Sync must be refused without the store, but the result is: %w", err)
	}
	if err := json.NewEncoder(os.Stdout).Encode(n.Addrs()); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}
