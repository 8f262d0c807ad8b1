// Package node embeds imroute in a Go program, so that exactly one of its instances has each room, agent or
// document.
//
// Call [Start] in every instance, say how to open an id, and call that id from anywhere:
//
//	n, err := node.Start(ctx, cfg, slog.Default())
//	err = n.Declare(ctx, node.Kind{Pattern: "room-*", Open: openRoom})
//	reply, err := n.Request(ctx, client.ToClient("room-7"), payload)
//
// To stop an instance, call [Node.StepDown] and [Node.Close]. Its ids finish their work and move to the
// others. [Node.Leave] takes it out of the cluster permanently.
//
// Package hold describes the calls for ids, package guest runs them without a disk, and package local starts a
// node for a test. The guide is docs/build/go-programs.md, and node/README.md maps the parts for contributors.
package node
