// Package node embeds imroute in a Go program, so that exactly one instance of the program holds each device, room, agent or
// document, and every instance can reach it.
//
// Call [Start] in every instance. Take an id with [Node.Hold], and call it from anywhere with [Node.Send] or
// [Node.Request]:
//
//	n, err := node.Start(ctx, cfg, slog.Default())
//	held, err := n.Hold(ctx, "tracker-7", node.Handler{Message: func(m node.Message) { m.Reply(answer) }})
//	defer held.Release()
//
//	reply, err := n.Request(ctx, client.ToClient("tracker-7"), command)
//	if errors.Is(err, node.ErrOffline) { … }
//
// With [Node.Declare], an id opens on demand when it is first called. [Node.Dial] opens a stream to its holder.
// [Node.Where], [Node.List] and [Node.Watch] report which ids are online, and at which instance.
//
// Call [Node.Stop] at SIGTERM, or when [Node.Done] is closed: the instance's ids finish their work and move to the
// others. [Node.Readiness] tells a load balancer or a rolling deploy whether the instance is ready.
//
// Package guest has the same calls without a disk, and package local starts a cluster for a test. The guide is
// docs/build/go-programs.md, and node/README.md maps the parts for contributors.
package node
