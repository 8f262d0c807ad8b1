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
	"strings"
	"time"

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
	room, err := n.Hold(ctx, "room", node.Handler{Message: func(client.Message) {}})
	if err != nil {
		return err
	}
	if err := checkRefusals(ctx, n, room); err != nil {
		return err
	}
	if err := json.NewEncoder(os.Stdout).Encode(n.Addrs()); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// checkRefusals wants each call of a program that needs the store to be refused, with the build tag as the reason.
func checkRefusals(ctx context.Context, n *node.Node, h *node.Held) error {
	open := func(context.Context, *node.Held) (node.Handler, error) { return node.Handler{}, nil }
	_, load := h.Load(ctx)
	_, schedule := h.Send(ctx, "room", nil, client.Schedule("alarm", time.Now().Add(time.Hour)))
	_, unschedule := h.Send(ctx, "room", nil, client.Unschedule("alarm"))
	for call, err := range map[string]error{
		"Load": load, "Save": h.Save(ctx, []byte("state")), "Schedule": schedule, "Unschedule": unschedule,
		"a kind with Sync": n.Declare(ctx, node.Kind{Pattern: "job-*", Sync: &node.Sync{}, Open: open}),
	} {
		if !errors.Is(err, client.ErrRefused) || !strings.Contains(err.Error(), "imroute_nostore") {
			return fmt.Errorf("%s must be refused without the store, but the result is: %w", call, err)
		}
	}
	return nil
}
