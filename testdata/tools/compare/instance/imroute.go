package main

import (
	"context"
	"fmt"
	"imroute/node"
	"imroute/node/client"
	"strings"
)

type onImroute struct{ node *node.Node }

func startImroute(ctx context.Context) (gateway, error) {
	all := strings.Split(*meshes, ",")
	n, err := node.Start(ctx, node.Config{
		Name: fmt.Sprint("instance-", *index), Data: *data, Mesh: node.Bind{Bind: all[*index]}, Join: all,
		Discover: node.Discover{Cluster: "compare", Secret: "only for a comparison on loopback"},
	}, nil)
	return onImroute{n}, err
}

func (g onImroute) attach(ctx context.Context, device string) error {
	_, err := g.node.Hold(ctx, device, node.Handler{Message: func(m node.Message) { m.Reply(m.Payload) }})
	return err
}

func (g onImroute) request(ctx context.Context, device string, command []byte) ([]byte, error) {
	reply, err := g.node.Request(ctx, client.ToClient(device), command)
	return reply.Payload, err
}

func (g onImroute) where(ctx context.Context, device string) (string, error) {
	route, err := g.node.Where(ctx, device)
	return route.Node, err
}
