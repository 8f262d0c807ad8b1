// Package hold gives each room, agent or document to exactly one instance of a Go program.
//
// Declare a kind of id in every instance. The first call to such an id opens it in one of them:
//
//	err := n.Declare(ctx, hold.Kind{Pattern: "room-*", Open: openRoom})
//	reply, err := n.Request(ctx, client.ToClient("room-7"), payload)
//
// Here n comes from node.Start or guest.Start. To choose the instance yourself, call Hold of [IDs].
//
// A [Handler] gets the messages of its id one at a time. Before a graceful move, the Handler handles the messages that
// were already delivered, and saves its state in Finish. After a failure the id moves without these steps, so fence
// your writes with [Held.Epoch].
//
// To the cluster, a held id is a client, and has the methods of package client: groups, services, presence
// and requests. The guide is docs/build/go-programs.md.
package hold
