// Package guest lets Go programs hold ids without being nodes. A guest has no vote, no copy of the
// table and no data folder. It holds its ids through a node, its host, and knows the cluster's
// secret.
//
// The host registers each id for the guest. It gives an id away only after the guest has confirmed
// the loss, or after the guest's lease has run out.
package guest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/clock"
	"imroute/node/discover"
	"imroute/node/hold"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/seam"
	"imroute/node/own"
	"imroute/node/quorum"
)

// Lease is how long a guest may hold its ids after a sign of life, as its host counts.
const Lease = 3 * time.Second

const (
	margin = 300 * time.Millisecond // the guest's own count ends this much earlier
	every  = 500 * time.Millisecond // time between two signs of life
	repeat = 100 * time.Millisecond // time until an unanswered signal is sent again
	answer = 5 * time.Second        // time limit for the answer to a request

	pauseMin, pauseMax = 50 * time.Millisecond, 2 * time.Second // before the next host is tried
)

// signal is what host and guest send each other without a stream. Signals may get lost.
type signal struct {
	// Sent is when the guest sent this sign of life, on its own clock. The host returns it.
	Sent int64 `cbor:"1,keyasint,omitempty"`
	// LeftMS is in the host's answer: what is left of its own lease. 0: choose another host.
	LeftMS uint32 `cbor:"2,keyasint,omitempty"`
	// Lost is a login whose id is lost. The guest returns it as a confirmation.
	Lost uint64 `cbor:"3,keyasint,omitempty"`
}

// send does its best: whoever needs an answer repeats the signal.
func send(to *mesh.Guest, s signal) {
	if b, err := wire.Marshal(s); err == nil {
		_ = to.Signal(b)
	}
}

// request is what a guest wants from its host on a stream. One field is set, or At with Open.
type request struct {
	Login  uint64         `cbor:"1,keyasint,omitempty"` // the stream is a connection to the host's gateway
	Locate *wire.ClientID `cbor:"2,keyasint,omitempty"` // the answer is a quorum.Location
	Where  string         `cbor:"3,keyasint,omitempty"` // the answer is an admin.Route in JSON
	At     wire.NodeID    `cbor:"4,keyasint,omitempty"` // a stream to a holder there: see hold.Program.DialAt
	Open   []byte         `cbor:"5,keyasint,omitempty"`
}

// Config says which cluster a guest belongs to.
type Config struct {
	Join    []string // mesh addresses of nodes, or dns:NAME:PORT for all machines behind a name
	Cluster string   // the cluster's name, as its nodes have it
	Secret  string   // the cluster's secret

	// Name is part of the guest's own id, which sends the messages of Send and Request. The id is
	// "guest:NAME-" and a random number. Default: the machine's name.
	Name string
	// ListenPacket opens the guest's socket. Nil opens a UDP socket.
	ListenPacket func(bind string) (net.PacketConn, error)
}

// Guest is a program that holds ids through a node. Its methods are safe for concurrent use.
type Guest struct {
	hold.IDs
	cfg     Config
	log     *slog.Logger
	key     []byte
	program *hold.Program
	lease   *own.Lease
	ctx     context.Context
	cancel  context.CancelFunc
	group   sync.WaitGroup

	mu     sync.Mutex
	host   *mesh.Guest   // nil without a host
	found  chan struct{} // closed while there is a host
	why    error         // why there is no host
	logins map[uint64]login
	last   uint64 // number of the latest login
}

// login is the host's session for a held id.
type login struct {
	conn  net.Conn // nil while it is opened
	ended func()
}

// Start connects to a node and waits until the program can hold ids.
func Start(ctx context.Context, cfg Config, log *slog.Logger) (*Guest, error) {
	if len(cfg.Join) == 0 {
		return nil, errors.New("guest: Join is empty: name the mesh address of at least one node")
	}
	key, err := discover.NewKey(cfg.Cluster, cfg.Secret)
	if err != nil {
		return nil, fmt.Errorf("guest: %w", err)
	}
	machine, _ := os.Hostname()
	g := &Guest{
		cfg: cfg, log: cmp.Or(log, slog.New(slog.DiscardHandler)), key: key.Guests(), lease: own.NewLease(Lease, margin),
		found: make(chan struct{}), logins: map[uint64]login{},
	}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	g.program = hold.New(hold.Config{
		Name: fmt.Sprintf("guest:%s-%08x", cmp.Or(cfg.Name, machine), rand.Uint32()), Log: g.log,
		Connect: g.connect, CloseAll: g.loseAll, LeaseLeft: func() time.Duration { return g.lease.Left(clock.Now()) },
		Locate: g.locate, OpenStream: g.openAt,
		Other: func(hold.Opening) (func(net.Conn), error) {
			return nil, wire.Errorf(wire.NotOwner, "this program does not hold the id any more")
		},
	})
	g.IDs = g.program
	found, refused := g.found, make(chan error, 1)
	g.group.Go(func() { g.run(refused) })
	g.group.Go(func() { g.program.Run(g.ctx) })
	select {
	case <-found:
	case err = <-refused:
	case <-ctx.Done():
		g.mu.Lock()
		err = fmt.Errorf("no node serves this program: %w; last: %v", context.Cause(ctx), g.why)
		g.mu.Unlock()
	}
	if err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// Close gives up all ids and ends everything that the guest started.
func (g *Guest) Close() {
	g.program.ReleaseAll()
	g.cancel()
	g.group.Wait()
}

// run keeps this guest connected to one node, until Close. refused gets the error if a node refuses
// the guest, for example because it has another secret.
func (g *Guest) run(refused chan<- error) {
	pauses := backoff.Policy{First: pauseMin, Max: pauseMax, Jitter: backoff.Around}
	for try := 0; ; try++ {
		served, err := g.visit()
		if g.ctx.Err() != nil {
			return
		}
		if errors.Is(err, identity.ErrRefused) {
			select {
			case refused <- err:
			default:
			}
		}
		g.mu.Lock()
		g.why = err
		g.mu.Unlock()
		g.log.Warn("no node serves this program; trying again", "err", err)
		if served {
			try = 0
		}
		clock.Sleep(g.ctx, pauses.Pause(try))
	}
}

// visit uses one host until it stops answering. served tells whether the host gave a lease.
func (g *Guest) visit() (served bool, err error) {
	ctx, leave := context.WithCancelCause(g.ctx)
	defer leave(nil)
	host, err := g.dial(func(host *mesh.Guest) mesh.GuestAnswers {
		return mesh.GuestAnswers{
			Take:   g.program.Take,
			Signal: func(b []byte) { g.signal(ctx, host, b, leave) },
		}
	})
	if err != nil {
		return false, err
	}
	defer host.Close() // says that this guest has given up its ids
	defer func() {
		leave(nil) // from here on, no signal brings a lease
		served = g.leave()
	}()
	defer context.AfterFunc(host.Context(), func() { leave(errors.New("the connection to the node has ended")) })()
	for began := clock.Now(); ctx.Err() == nil; clock.Sleep(ctx, every) {
		now := clock.Now()
		if g.lease.Left(now) <= 0 && now > began+Lease {
			return false, errors.New("the node does not answer")
		}
		send(host, signal{Sent: int64(now)})
	}
	return false, context.Cause(ctx)
}

// dial connects to any node. Guests choose at random, so that they spread over the nodes.
func (g *Guest) dial(answers func(*mesh.Guest) mesh.GuestAnswers) (host *mesh.Guest, err error) {
	addrs, err := discover.Expand(g.ctx, net.DefaultResolver, g.cfg.Join)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	for _, addr := range addrs {
		if host, err = mesh.DialGuest(g.ctx, addr, g.key, g.cfg.ListenPacket, answers); err == nil {
			return host, nil
		}
	}
	return nil, err
}

// signal handles a signal of the host.
func (g *Guest) signal(ctx context.Context, host *mesh.Guest, b []byte, leave context.CancelCauseFunc) {
	var s signal
	if wire.Unmarshal(b, &s) != nil {
		return
	}
	switch {
	case s.Lost != 0:
		g.lose(s.Lost)
		send(host, s)
		return
	case s.LeftMS == 0:
		leave(errors.New("the node has no quorum, or leaves the cluster"))
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	g.lease.Extend(g.lease.Until(time.Duration(s.Sent), time.Duration(s.LeftMS)*time.Millisecond))
	if g.host == nil {
		g.host = host
		close(g.found)
	}
}

// leave ends what the program has at its host, if it had one.
func (g *Guest) leave() (had bool) {
	g.mu.Lock()
	if had = g.host != nil; had {
		g.host, g.found = nil, make(chan struct{})
	}
	g.lease.Drop()
	g.mu.Unlock()
	g.loseAll()
	return had
}

// await returns the host. If there is none, await waits for one.
func (g *Guest) await(ctx context.Context) (*mesh.Guest, error) {
	for {
		g.mu.Lock()
		host, found := g.host, g.found
		g.mu.Unlock()
		if host != nil {
			return host, nil
		}
		select {
		case <-found:
		case <-ctx.Done():
			return nil, fmt.Errorf("no node serves this program: %w", context.Cause(ctx))
		case <-g.ctx.Done():
			return nil, wire.Errorf(wire.Unavailable, "this guest is closed")
		}
	}
}

// open asks the present host for a stream. bulk is for streams whose reader may be slow.
func (g *Guest) open(ctx context.Context, q request, bulk bool) (net.Conn, error) {
	host, err := g.await(ctx)
	if err != nil {
		return nil, err
	}
	req, err := wire.Marshal(q)
	if err != nil {
		return nil, err
	}
	return host.OpenStream(ctx, req, bulk)
}

// ask sends a request whose answer is one value.
func (g *Guest) ask(ctx context.Context, q request, reply any) error {
	ctx, cancel := context.WithTimeout(ctx, answer)
	defer cancel()
	conn, err := g.open(ctx, q, false)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	b, err := io.ReadAll(conn)
	if err != nil {
		return err
	}
	return wire.Unmarshal(b, reply)
}

// connect opens a session at the host's gateway.
func (g *Guest) connect(ctx context.Context, ended func()) (net.Conn, error) {
	g.mu.Lock()
	g.last++
	n := g.last
	g.logins[n] = login{ended: ended}
	g.mu.Unlock()
	conn, err := g.open(ctx, request{Login: n}, false)
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, ok := g.logins[n]; ok && err == nil {
		g.logins[n] = login{conn, ended}
		return conn, nil
	}
	delete(g.logins, n)
	if err == nil {
		_ = conn.Close()
		err = errors.New("the node closed the login at once")
	}
	return nil, err
}

// lose ends a login whose id this program does not hold any more.
func (g *Guest) lose(n uint64) {
	g.mu.Lock()
	l, ok := g.logins[n]
	delete(g.logins, n)
	g.mu.Unlock()
	if ok {
		l.ended()
	}
}

// loseAll ends all logins.
func (g *Guest) loseAll() {
	g.mu.Lock()
	all := g.logins
	g.logins = map[uint64]login{}
	g.mu.Unlock()
	for _, l := range all {
		l.ended()
		if l.conn != nil {
			seam.Abort(l.conn)
		}
	}
}

func (g *Guest) locate(ctx context.Context, id wire.ClientID) (at quorum.Location, err error) {
	err = g.ask(ctx, request{Locate: &id}, &at)
	return at, err
}

func (g *Guest) openAt(ctx context.Context, at wire.NodeID, req []byte) (net.Conn, error) {
	return g.open(ctx, request{At: at, Open: req}, true)
}

// Where says who holds an id: see node.Node.Where.
func (g *Guest) Where(ctx context.Context, id string) (route admin.Route, err error) {
	var b []byte
	if err := g.ask(ctx, request{Where: id}, &b); err != nil {
		return route, err
	}
	err = json.Unmarshal(b, &route)
	return route, err
}
