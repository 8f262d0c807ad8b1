package guest

import (
	"context"
	"iter"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"imroute/node/client"
	"imroute/node/hold"
)

// Hold makes this instance the only holder of an id. h gets its messages until the id is released or lost. A former
// holder, in a program or on a client's connection, loses the id first: see Handler.Finish.
//
// Hold waits for a lease and a quorum until ctx ends. ctx applies to that wait only. While its node drains, the guest
// holds new ids through another one.
//
// Of two calls that overlap, the later one keeps the id. The earlier one may fail with client.ErrAlreadyOnline.
func (g *Guest) Hold(ctx context.Context, id string, h hold.Handler) (*hold.Held, error) {
	return g.program.Hold(ctx, id, h)
}

// HoldIfFree is Hold for an id that nobody holds. Otherwise it fails with client.ErrAlreadyOnline.
func (g *Guest) HoldIfFree(ctx context.Context, id string, h hold.Handler) (*hold.Held, error) {
	return g.program.HoldIfFree(ctx, id, h)
}

// HoldWhenFree is HoldIfFree that waits until this instance can have the id, or until ctx ends.
func (g *Guest) HoldWhenFree(ctx context.Context, id string, h hold.Handler) (*hold.Held, error) {
	return g.program.HoldWhenFree(ctx, id, h)
}

// Declare offers to open ids of a kind, until the instance closes. From then on a message, a request or a stream to
// such an id starts the id, unless it already has a holder. The cluster chooses one of the instances with the fewest
// ids. ctx applies to the declaration only.
func (g *Guest) Declare(ctx context.Context, k hold.Kind) error { return g.program.Declare(ctx, k) }

// Send sends a message to an id, wherever it is held, and waits for the outcome. It copies the payload. Package client
// has the options, such as WithAck, WithTimeout and Keep.
//
// After client.ErrOffline, ErrUnavailable and ErrOverloaded, nothing was delivered. After ErrTimeout and ErrUnknown, the
// outcome is not known.
func (g *Guest) Send(ctx context.Context, to string, payload []byte, opts ...client.SendOption) (client.Result, error) {
	return g.program.Send(ctx, to, payload, opts...)
}

// Request sends a request to client.ToClient(id) or to a service, and waits for the handler's Message.Reply. Its errors
// are those of Send, and a *client.Fault if the handler has failed.
func (g *Guest) Request(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Reply, error) {
	return g.program.Request(ctx, to, payload, opts...)
}

// Dial opens a stream of bytes to the program that holds an id: see Handler.Stream. The stream has flow control,
// deadlines, and the methods CloseWrite and Abort. Read returns io.EOF only after a regular end, and otherwise
// hold.ErrCut, as when the holder loses the id. ctx applies to the opening only.
//
// Dial fails with client.ErrOffline if nobody holds the id, and with ErrForbidden if its holder accepts no streams.
func (g *Guest) Dial(ctx context.Context, id string) (net.Conn, error) {
	return g.program.Dial(ctx, id)
}

// Transport returns a transport that sends each HTTP request to Handler.HTTP of the id in its URL.Host: see
// node.Node.Transport.
func (g *Guest) Transport() http.RoundTripper { return g.program.Transport() }

// List yields the ids with a prefix that are online anywhere in the cluster, in no particular order. It covers the
// programs and clients of the default tenant, without the ids of instances themselves, such as "node:NAME".
//
// List reads 1,000 ids at a time, each page linearizably. An id that is online during the whole loop comes exactly
// once. An error ends the loop: client.ErrUnavailable means that there is no quorum.
func (g *Guest) List(ctx context.Context, prefix string) iter.Seq2[hold.Holder, error] {
	return g.program.List(ctx, prefix)
}

// Watch reports the ids that List would yield, and then each change. It calls report on the caller's goroutine, and
// returns only when ctx or this instance has ended, or for a prefix that no id can have.
//
// A slow report delays nobody else. A watch that has fallen behind or has lost its quorum catches up by itself, and
// then reports only the differences. It needs memory for each matching id that is online.
func (g *Guest) Watch(ctx context.Context, prefix string, report func(hold.Event)) error {
	return g.program.Watch(ctx, prefix, report)
}

// Handlers describes the ids that this instance holds, and the work of their handlers. Metrics has the same values.
func (g *Guest) Handlers() hold.HandlerStats { return g.program.Handlers() }

// Kinds describes the kinds that this instance has declared, by their patterns. Metrics has the same values.
func (g *Guest) Kinds() map[string]hold.KindStats { return g.program.Kinds() }

// Metrics returns the values of Handlers and Kinds for Prometheus: registry.MustRegister(g.Metrics()).
func (g *Guest) Metrics() prometheus.Collector { return g.program.Metrics() }
