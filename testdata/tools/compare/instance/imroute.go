package main

import (
	"context"
	"fmt"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"strings"
)

const cluster, secret = "compare", "only for a comparison on loopback"

type onImroute struct{ node nodeOrGuest }

type nodeOrGuest interface {
	hold.IDs
	Where(ctx context.Context, id string) (admin.Route, error)
}

func startImroute(ctx context.Context) (gateway, error) {
	all := strings.Split(*meshes, ",")
	if *asGuest {
		g, err := guest.Start(ctx, guest.Config{Join: all, Cluster: cluster, Secret: secret}, nil)
		return onImroute{g}, err
	}
	n, err := node.Start(ctx, node.Config{
		Name: fmt.Sprint("instance-", *index), Data: *data, Mesh: node.Bind{Bind: all[*index]}, Join: all,
		Discover: node.Discover{Cluster: cluster, Secret: secret},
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
