package node

import (
	"context"
	"iter"
	"net"
	"net/http"

	"imroute/node/client"
	"imroute/node/hold"
)

// Types for programs that hold ids. `go doc imroute/node/hold.Handler` shows the fields of Handler, and so on.
type (
	// Instance is a *Node or a *guest.Guest, for code that runs as either.
	Instance = hold.Instance
	// Handler is what a program does for an id: above all its function Message, which gets the messages one at a time.
	Handler = hold.Handler
	// Held is an id that this instance holds. Release gives it up, and Context ends when it is lost.
	Held = hold.Held
	// Kind describes ids that are opened on demand: see Node.Declare.
	Kind = hold.Kind
	// Message is what a Handler gets. It has From and Payload, and Reply answers a request.
	Message = client.Message
	// Outgoing is a message that Held.Commit or Held.Save stores together with the state.
	Outgoing = client.Outgoing
	// Sync is the type of Handler.Sync, which makes stored messages reach the handler.
	Sync = hold.Sync
	// Holder is an id that is online, with its ID, Instance and Description: see Node.List.
	Holder = hold.Holder
	// Event means that an ID is Online at an Instance, or no longer: see Node.Watch.
	Event = hold.Event
)

var _ hold.Instance = (*Node)(nil)

// Hold makes this instance the only holder of an id. h gets its messages until the id is released or lost. A former
// holder, in a program or on a client's connection, loses the id first: see Handler.Finish.
//
// Hold waits for a lease and a quorum until ctx ends. ctx applies to that wait only. An instance that is drained, or is
// stepping down, fails at once with ErrDrained.
//
// Of two calls that overlap, the later one keeps the id. The earlier one may fail with ErrAlreadyOnline.
func (n *Node) Hold(ctx context.Context, id string, h Handler) (*Held, error) {
	return n.program.Hold(ctx, id, h)
}

// HoldIfFree is Hold for an id that nobody holds. Otherwise it fails with ErrAlreadyOnline.
func (n *Node) HoldIfFree(ctx context.Context, id string, h Handler) (*Held, error) {
	return n.program.HoldIfFree(ctx, id, h)
}

// HoldWhenFree is HoldIfFree that waits until this instance can have the id, or until ctx ends.
func (n *Node) HoldWhenFree(ctx context.Context, id string, h Handler) (*Held, error) {
	return n.program.HoldWhenFree(ctx, id, h)
}

// Declare offers to open ids of a kind, until the instance closes. From then on a message, a request or a stream to
// such an id starts the id, unless it already has a holder. The cluster chooses one of the instances with the fewest
// ids. ctx applies to the declaration only.
func (n *Node) Declare(ctx context.Context, k Kind) error { return n.program.Declare(ctx, k) }

// Send sends a message to an id, wherever it is held, and waits for the outcome. It copies the payload. Package client
// has the options, such as WithAck, WithTimeout and Keep.
//
// After ErrOffline, ErrUnavailable and ErrOverloaded, nothing was delivered. After ErrTimeout and ErrUnknown, the
// outcome is not known.
func (n *Node) Send(ctx context.Context, to string, payload []byte, opts ...client.SendOption) (client.Result, error) {
	return n.program.Send(ctx, to, payload, opts...)
}

// Request sends a request to client.ToClient(id) or to a service, and waits for the handler's Message.Reply. Its errors
// are those of Send, and a *client.Fault if the handler has failed.
func (n *Node) Request(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Reply, error) {
	return n.program.Request(ctx, to, payload, opts...)
}

// Dial opens a stream of bytes to the program that holds an id: see Handler.Stream. The stream has flow control,
// deadlines, and the methods CloseWrite and Abort. Read returns io.EOF only after a regular end, and otherwise ErrCut,
// as when the holder loses the id. ctx applies to the opening only.
//
// Dial fails with ErrOffline if nobody holds the id, and with ErrForbidden if its holder accepts no streams.
func (n *Node) Dial(ctx context.Context, id string) (net.Conn, error) { return n.program.Dial(ctx, id) }

// Transport returns a transport for an http.Client or an httputil.ReverseProxy. It sends each request to Handler.HTTP
// of the id in its URL.Host, wherever that is held, and starts an id of a kind. The whole host is the id, with any
// characters and without a port. The scheme is ignored. Bodies and upgraded connections stream in both directions.
//
// If the id moves while a request is on its way, the request goes to the new holder. A request that may have reached a
// handler is retried only by the rule of http.Transport: it must be idempotent, and have failed on a reused connection
// before its response began. The errors are those of Dial until a request may have reached a handler. From then on, they
// match ErrUnknown and their cause, such as ErrCut. Only context.Canceled, context.DeadlineExceeded and the error of an
// http.MaxBytesReader stay as they are.
//
// The limits of headers are the defaults of net/http. A request with "Expect: 100-continue" waits up to a second before
// it sends its body. All transports of an instance share their connections.
func (n *Node) Transport() http.RoundTripper { return n.program.Transport() }

// List yields the ids with a prefix that are online anywhere in the cluster, in no particular order. It covers the
// programs and clients of the default tenant, without the ids of instances themselves, such as "node:NAME".
//
// List reads 1,000 ids at a time, each page linearizably. An id that is online during the whole loop comes exactly
// once. An error ends the loop: ErrUnavailable means that there is no quorum.
func (n *Node) List(ctx context.Context, prefix string) iter.Seq2[Holder, error] {
	return n.program.List(ctx, prefix)
}

// Watch reports the ids that List would yield, and then each change. It calls report on the caller's goroutine, and
// returns only when ctx or this instance has ended, or for a prefix that no id can have.
//
// A slow report delays nobody else. A watch that has fallen behind or has lost its quorum catches up by itself, and
// then reports only the differences. It needs memory for each matching id that is online.
func (n *Node) Watch(ctx context.Context, prefix string, report func(Event)) error {
	return n.program.Watch(ctx, prefix, report)
}

// Handlers describes the ids that this instance holds, and the work of their handlers. Metrics has the same values.
func (n *Node) Handlers() hold.HandlerStats { return n.program.Handlers() }

// Kinds describes the kinds that this instance has declared, by their patterns. Metrics has the same values.
func (n *Node) Kinds() map[string]hold.KindStats { return n.program.Kinds() }
