package gateway

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// Backend is the node, as the gateway sees it. Many goroutines call its methods at once, with no
// lock held.
type Backend interface {
	// Permit returns grants that must allow an action besides the token's, or refuses the renewal.
	Permit(ctx context.Context, s *Session) (*auth.Grants, error)
	// Regranted says that s.Grants has changed. It ends what the client may no longer do.
	Regranted(s *Session)
	// Advertised returns the address that this node publishes for a transport, or "".
	Advertised(transport string) string
	// Login registers s, whose login frame is f, and returns the epoch. It runs on the session's
	// goroutine and may block until ctx ends: after Config.LoginTimeout, or when the session
	// closes. waiting tells the client that the former owner of its id is being fenced, and how
	// long that can take. Login may call s.Deliver, s.Open and s.Close.
	//
	// A refusal is a *wire.Error. The client gets its Code and Text in a kick. For any other error
	// the client gets LoginTimeout if ctx has ended, and Internal otherwise.
	Login(ctx context.Context, s *Session, f *wire.Frame, waiting func(left time.Duration)) (wire.Epoch, error)

	// Send routes a message and reports the outcome through s.Result. f and its payload are valid
	// during the call only. Send runs on the read goroutine and must return soon, unless it waits
	// for the lease.
	Send(s *Session, f *wire.Frame)

	// Join makes s a member of a group, and Leave ends that. When the cluster knows, they report it
	// through s.Result with id. Both run on the read goroutine and must not block.
	Join(s *Session, group string, id uint64)
	Leave(s *Session, group string, id uint64)

	// Serve makes s an instance of a service, for up to limit requests at a time (0: the node
	// decides). Unserve ends that. Both report and run like Join and Leave.
	Serve(s *Session, service string, limit int, id uint64)
	Unserve(s *Session, service string, id uint64)

	// Watch handles a watch frame: it reports the presence of ids, or of the clients on a list
	// (wire.FriendsList), through s.Presence. First come the present states, then a result, then
	// every change. With kind group, the list is a group, and its members are reported. An unwatch
	// frame ends that for ids, for the list or, without either, for all. The Backend may keep the
	// strings. A session makes one call at a time, which must not block.
	Watch(s *Session, f *wire.Frame)

	// Stored handles a frame about stored conversations: sync, fetch, mark, recall, and a join or
	// leave with keep. The answers go through s.Queue and s.Result. f is valid during the call
	// only. Stored runs on the read goroutine and waits for nothing but the lease.
	Stored(s *Session, f *wire.Frame)

	// Closed says that s has ended: no deliver frame leaves any more, all receipts are given, and
	// Send is not called again. Closed is called exactly once for every session that Login was
	// called for, after Login has returned.
	Closed(s *Session)

	// LeaseLeft returns how much longer the node's lease holds. Without a lease the value is not
	// positive. The call must be cheap: it comes before each write, whose deadline it caps, and
	// before each `delivered`. When the lease holds again, call Gateway.Wake.
	LeaseLeft() time.Duration

	// Alternatives returns the client addresses of other nodes for a transport ("tcp" or "ws"),
	// best first.
	Alternatives(transport string) []string

	// NodeName returns the name of this node for people. Welcome contains it.
	NodeName() string
}

// Transports of Session.Transport beside those of package transport.
const (
	TransportProgram = "program" // the Go program around this node: see Gateway.Connect

	transportSlot = "slot" // a session that shares its connection
)

// Subprotocol is the WebSocket subprotocol that a client must offer.
const Subprotocol = "imroute.v1.json"
