package gateway

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/routing/ondemand"
)

// Backend is the node, as the gateway sees it. Many goroutines call its methods at once, with no
// lock held.
type Backend interface {
	Cluster

	// Permit returns grants that must allow an action besides the token's, or refuses the renewal.
	Permit(ctx context.Context, s *Session) (*auth.Grants, error)
	// Regranted says that s.Grants has changed. It ends what the client may no longer do.
	Regranted(s *Session)
	// Login registers s, whose login frame is f, and returns the epoch. It runs on the session's
	// goroutine and may block until ctx ends: after Config.LoginTimeout, or when the session
	// closes. waiting tells the client that the former owner of its id is being fenced, and how
	// long that can take. Login may call s.Deliver, s.Open and s.Close.
	//
	// A refusal is a *wire.Error. The client gets its Code and Text in a kick. For any other error
	// the client gets LoginTimeout if ctx has ended, and Internal otherwise.
	Login(ctx context.Context, s *Session, f *wire.Frame, waiting func(left time.Duration)) (wire.Epoch, error)

	// Ready follows the welcome, and again the step Ready of an id that was started on demand. It must not block.
	Ready(s *Session)
	// Handled takes the step of that name. f is valid during the call only. It must not block.
	Handled(s *Session, f *wire.Frame)

	// Send routes a message and reports the outcome through s.Result. f and its payload are valid
	// during the call only. Send runs on the read goroutine and must return soon, unless it waits
	// for the lease.
	Send(s *Session, f *wire.Frame)

	// ScreensMessages reports whether a hook must see the texts that s sends to other clients.
	ScreensMessages(s *Session) bool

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

	// Resume takes the frame resume of a session for which Login has called UseReplay. f is valid during the call only.
	Resume(s *Session, f *wire.Frame)

	// SendHeartbeat brings the heartbeat of a streamed message to the store without waiting. It calls refused if the
	// store refuses it.
	SendHeartbeat(from wire.ClientID, m StreamedMessage, refused func())

	// Topics returns the groups, subscriptions and services of an open session, for operators.
	Topics(s *Session) []wire.Topic

	// Closed says that s has ended: no deliver frame leaves any more, all receipts are given, and
	// Send is not called again. Closed is called exactly once for every session that Login was
	// called for, after Login has returned.
	Closed(s *Session)
}

// Cluster is the part of a Backend that concerns the node as a whole.
type Cluster interface {
	// LeaseLeft returns how much longer the node's lease holds. Without a lease the value is not
	// positive. The call must be cheap: it comes before each write, whose deadline it caps, and
	// before each `delivered`. When the lease holds again, call Gateway.Wake.
	LeaseLeft() time.Duration

	// Overdue reports whether the lease is in danger, so that only a trickle of clients may log in.
	Overdue() bool
	// CutOff reports whether the node reaches no majority of the voters. It must not block.
	CutOff() bool

	// ConfirmKeys precedes the check of a token. It returns an error if Config.Auth might have a key that was revoked.
	ConfirmKeys() *wire.Error
	// NoteFenced precedes each login with fenced slots. It records that a restart must wait for their leases.
	NoteFenced() error

	// StoreWriter returns the node that stored messages come from, for traces. It takes no lock.
	StoreWriter() wire.NodeID
	// NodesUp returns how many nodes take clients, and so share the limits of a tenant.
	NodesUp() int
	// Advertised returns the address that this node publishes for a transport, or "".
	Advertised(transport string) string
	// Alternatives returns the client addresses of other nodes for a transport ("tcp" or "ws"),
	// best first.
	Alternatives(transport string) []string

	// NodeName returns the name of this node for people. Welcome contains it.
	NodeName() string
}

// Services are the parts of the node that the gateway calls, and that use the gateway themselves. So they are made
// after it, and passed to Open. Every field is required.
type Services struct {
	Program Program
	Moves   Moves
	Blocks  Blocks
}

// Program is the Go program around this node; program.Program implements it.
type Program interface {
	// Announce makes a client's kind known to the cluster until ctx ends.
	Announce(context.Context, ondemand.Instance) error
}

// Moves follows the ids that leave their programs; *handler.Moves implements it.
type Moves interface {
	// Announce is called before a program gives up an id that is likely to get a successor. It may wait briefly.
	Announce(wire.ClientID)
	// Forward sends the next holder of an id what its holder has returned. It precedes the fence, and may wait briefly.
	Forward(Returns)
	// Relocated is called when a guest has taken an id to another node.
	Relocated()
	// ReportStuck is called when a holder reports a handler that does not return.
	ReportStuck(wire.ClientID)
}

// Blocks keeps whom users block; *api.Service implements it.
type Blocks interface {
	// SetBlocked carries out the frames block and unblock in the order that ctx has: see idempotency.With.
	SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error
	Blocked(ctx context.Context, user wire.ClientID) ([]string, error)
}

// Transports of Session.Transport beside those of package transport.
const (
	TransportProgram = "program" // the Go program around this node: see Gateway.Connect

	transportSlot = "slot" // a session that shares its connection
)

// Subprotocol is the WebSocket subprotocol that a client must offer.
const Subprotocol = "imroute.v1.json"
