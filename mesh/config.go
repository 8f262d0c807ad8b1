package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
)

// MaxLanes is the largest number of lanes between two nodes.
const MaxLanes = 64

// The default and the lowest value of Config.MaxStreams. Other connections get the same limit, and need MinStreams: see
// Mesh.configFor.
const (
	DefaultStreams = 10_000
	MinStreams     = 1000
)

// Directory knows where the members are. Its methods are called from several goroutines, and must not block.
type Directory interface {
	// Addr returns a member's mesh address ("host:port"), and whether the node is a member.
	Addr(wire.NodeID) (addr string, member bool)
	// Alternatives returns further addresses at which a member may be. The mesh owns the slice.
	Alternatives(wire.NodeID) []string
	// Found reports that a member answered at the address of another one: addresses have changed.
	Found(id wire.NodeID, addr string)
}

// Membership decides who may connect, and learns what peers think of this node. Its methods are called from several
// goroutines. Only AdmitJoiner, Dismiss and GuestKeys may block.
type Membership interface {
	// Standing returns what this node tells a peer in its hello.
	Standing(peer wire.NodeID) Standing
	// OnHello precedes VerifyPeer, and is also called for a node with a certificate of the cluster that is no member.
	// After an error there is no connection, and the peer draws no conclusion from that.
	OnHello(peer wire.NodeID, addr string, theirs Standing) error
	// VerifyPeer compares what a peer told with this node's state. After an error there is no connection.
	VerifyPeer(theirs Standing) error
	// OnRejected reports that a peer refuses this process permanently. err is ErrTwin, if another
	// process runs as the same node, or ErrRecovered. OnRejected may be called several times.
	OnRejected(err error)
	// Refused reports that a member does not count this node among the members. Either this node
	// was removed, or that member does not know of it yet. Refused is called at each attempt.
	Refused(by wire.NodeID)

	// AdmitJoiner decides about a new node. ctx ends with the new node's connection. The new node gets the
	// code of a *wire.Error, and wire.Internal for any other error.
	AdmitJoiner(ctx context.Context, req *JoinRequest, remote net.Addr) (*JoinReply, error)
	// Dismiss answers a member's Resign.
	Dismiss(ctx context.Context, member wire.NodeID) (floor uint64, err error)
	// GuestKeys yields the secrets that this node shares with programs, the usual one first. Without any, the node
	// refuses programs.
	GuestKeys(yield func([]byte) bool)
}

// Config holds the settings of a Mesh. Its functions are called from several goroutines.
type Config struct {
	// Bind is the UDP address to listen on and to dial from: "host:port". Port 0 takes a free port.
	// Required.
	Bind string
	// Listen opens the socket. Nil opens a UDP socket. Simulated networks set Listen.
	Listen PacketListener
	// Identity is this node's certificate. Required.
	Identity *identity.Identity
	// ResetKey is a secret that this node keeps across restarts. Peers then notice a restart at
	// once. With the zero value they notice it after 3 s, or when this node dials them.
	ResetKey [32]byte

	Directory  Directory  // required
	Membership Membership // required

	// Succeeded gets the notice of a member's new process, whose Announce waits for it to return. Required.
	Succeeded func(ctx context.Context, member wire.NodeID, notice []byte)
	// Stream decides about a member's request for a stream of bytes: see OpenStream. After the
	// answer, serve gets the stream. Required.
	Stream func(from wire.NodeID, req []byte) (serve func(net.Conn), err error)
	// Guest is called for each program that connects and knows one of Membership.GuestKeys. It must return at once.
	// Required with such a key.
	Guest func(g *Guest) GuestAnswers

	// Lanes is the number of lanes to each peer, from 1 to MaxLanes. Zero means 4. If two nodes
	// differ, the higher number counts.
	Lanes int
	// MaxStreams is the number of streams of bytes that each member and each guest may have open to this node. Zero means
	// DefaultStreams, and the least is MinStreams.
	MaxStreams int
	// MaxPayload is the largest payload of a message in bytes. Zero means wire.MaxPayload.
	MaxPayload int

	// Version is this program's, for errors about a peer that speaks another protocol. Empty means
	// "dev".
	Version string
	// Logger gets connections and refusals. Nil means slog.Default().
	Logger *slog.Logger
}

const (
	keepAlive      = time.Second            // time between signs of life on an idle connection
	retryMin       = 25 * time.Millisecond  // first pause between attempts to connect
	retryMax       = time.Second            // longest pause
	lanePause      = 100 * time.Millisecond // before a lane's stream is opened again
	streamHeadWait = 5 * time.Second        // for the first bytes of a stream
	maxCallTimeout = 10 * time.Minute
	// maxCallBytes has room for a full page of the store whose last message has the largest size.
	maxCallBytes  = 20 << 20
	joinRate      = 5   // join requests per second
	joinBurst     = 20  // join requests at once
	joinSlots     = 16  // join requests in progress
	admitSlots    = 256 // accepted connections without hello
	handshakeRate = 200 // handshakes per second; above this rate, clients must prove their address first
)

// limits are the same on every node. Tests change them before Open.
type limits struct {
	dialTimeout time.Duration // for one attempt to connect, and for the hello of an accepted connection
	idleTimeout time.Duration // a connection ends after this silence
	twinWait    time.Duration // for the answer of a node's former process; see slot.twin
	retireMin   time.Duration // a replaced connection stays so long, for streams that are under way
	stallWait   time.Duration // for the answer to a probe of a connection that may be stalled
	callTimeout time.Duration // for calls whose context has no deadline
	maxMessage  int           // size of a request and of an answer in bytes
	maxCalls    int           // calls of one peer in progress; further calls get wire.Overloaded
}

var defaultLimits = limits{
	dialTimeout: 2 * time.Second, idleTimeout: 3 * time.Second, twinWait: 1500 * time.Millisecond, retireMin: 500 * time.Millisecond,
	stallWait: 3 * time.Second, callTimeout: 5 * time.Second, maxMessage: maxCallBytes, maxCalls: 256,
}

// complete sets defaults and checks the fields.
func (c *Config) complete() error {
	c.Lanes = cmp.Or(c.Lanes, 4)
	c.MaxStreams = cmp.Or(c.MaxStreams, DefaultStreams)
	c.Version = cmp.Or(c.Version, "dev")
	c.Logger = cmp.Or(c.Logger, slog.Default())
	switch {
	case c.Bind == "":
		return errors.New("mesh: Bind is empty: want \"host:port\"")
	case c.Identity == nil:
		return errors.New("mesh: Identity is missing")
	case c.Directory == nil:
		return errors.New("mesh: Directory is missing")
	case c.Membership == nil:
		return errors.New("mesh: Membership is missing")
	case c.Lanes < 0 || c.Lanes > MaxLanes:
		return fmt.Errorf("mesh: Lanes is %d: want 1 to %d", c.Lanes, MaxLanes)
	}
	return nil
}
