// Package hold lets a Go program hold ids and talk to other holders. The program is a node, or a
// guest of one: see package guest.
//
// To the cluster, a held id is a client. So everything that clients can do works for programs in
// the same words: groups, services, presence, requests. Package client has the methods.
package hold

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/clock"
	"imroute/node/internal/base/backoff"
	"imroute/node/quorum"
)

// Config is what a Program works with. Every field is required.
type Config struct {
	Name string // the program's own id: the sender for IDs.Send and IDs.Request
	Log  *slog.Logger
	// Connect opens a login of this program at a node. ended is called before the cluster can give
	// the id to somebody else.
	Connect func(ctx context.Context, ended func()) (net.Conn, error)
	// CloseAll closes the logins that Connect opened, because the lease has ended.
	CloseAll func()
	// LeaseLeft is the time for which the program may still hold its ids. It is not positive
	// without a lease.
	LeaseLeft func() time.Duration

	Self       wire.NodeID // of the node around which the program runs; 0: none
	Locate     func(context.Context, wire.ClientID) (quorum.Location, error)
	OpenStream func(ctx context.Context, to wire.NodeID, req []byte) (net.Conn, error) // see mesh.Mesh
	// Other decides about a stream to an id that another program or a client holds through this
	// node.
	Other func(Opening) (serve func(net.Conn), err error)
}

// IDs lets a Go program hold ids, and reach whoever holds an id. Its methods are safe for
// concurrent use. Package client has the options of Send and Request.
type IDs interface {
	// Hold makes this program the only holder of an id. A former holder, in a program or a client's
	// connection, loses the id first. Hold waits for a lease and a quorum until ctx ends. A refusal
	// holds a *wire.Error.
	Hold(ctx context.Context, id string, h Handler) (*Held, error)
	// HoldIfFree is Hold for an id that nobody holds. Otherwise the *wire.Error has the code
	// AlreadyOnline.
	HoldIfFree(ctx context.Context, id string, h Handler) (*Held, error)
	// HoldWhenFree is HoldIfFree that waits until nobody holds the id, or until ctx ends.
	HoldWhenFree(ctx context.Context, id string, h Handler) (*Held, error)

	// Send sends a message in the name of this program, and waits for the outcome. Recipients see
	// it as coming from "node:" and the node's name, or from "guest:" and the guest's.
	Send(ctx context.Context, to string, payload []byte, opts ...client.SendOption) (client.Result, error)
	// Request sends a request to a client, a program or a service, and waits for the answer.
	Request(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Reply, error)
	// Dial opens a stream of bytes to the program that holds an id. The stream has flow control and
	// deadlines, and a CloseWrite method for the end of one direction. It ends when the holder
	// loses the id. ctx counts for the opening only.
	//
	// Errors hold a *wire.Error: Offline if nobody holds the id, Forbidden if its holder takes no
	// streams.
	Dial(ctx context.Context, id string) (net.Conn, error)
}

// Program implements IDs. Its other methods are for the node or the guest around it.
type Program struct {
	cfg Config

	streams sync.WaitGroup  // handlers of streams
	ctx     context.Context // ends streams and logins
	stop    context.CancelFunc

	mu     sync.Mutex
	held   map[wire.ClientID]*Held
	closed bool // no further stream is served

	logins chan struct{} // guards self, while it logs in; capacity 1
	self   *Held         // the program's own id: see Config.Name; nil before the first use
}

// New returns a Program. Holders lose their ids in time only while Run runs.
func New(cfg Config) *Program {
	p := &Program{cfg: cfg, held: map[wire.ClientID]*Held{}, logins: make(chan struct{}, 1)}
	p.ctx, p.stop = context.WithCancel(context.Background())
	return p
}

// Locate finds the holder of an id.
func (p *Program) Locate(ctx context.Context, id wire.ClientID) (quorum.Location, error) {
	return p.cfg.Locate(ctx, id)
}

// LeaseLeft is the time for which the program may still hold its ids, if it is positive.
func (p *Program) LeaseLeft() time.Duration { return p.cfg.LeaseLeft() }

// Handler is what a program does for an id that it holds.
type Handler struct {
	// Message gets the messages, one at a time and in order. Message.Reply answers a request. Nil
	// drops them, so that a request waits until its time-out.
	Message func(client.Message)
	// Stream gets the streams that Dial opens, each on a goroutine of its own. The stream ends when
	// Stream returns, or when the id is lost. ctx ends with the id. Nil refuses streams.
	Stream func(ctx context.Context, c net.Conn)
	// Groups are joined before the id is held.
	Groups []string
}

// Held is an id that this program holds. Its Client sends in the name of the id, and joins groups.
type Held struct {
	*client.Client
	ctx    context.Context // ends when the id is lost
	epoch  wire.Epoch
	stream func(context.Context, net.Conn)
}

// Lost returns a channel that is closed when the program does not hold the id any more. That
// happens before any other process can hold it, as long as this process runs. A process that was
// paused cannot be told in time: see Epoch.
func (h *Held) Lost() <-chan struct{} { return h.ctx.Done() }

// Context returns a context that ends with Lost.
func (h *Held) Context() context.Context { return h.ctx }

// Epoch is a number that rises with each holder of an id. Pass it on with every write to your own
// storage. The storage must refuse an epoch that is lower than the highest it has seen:
//
//	UPDATE rooms SET text = $1, epoch = $2 WHERE id = $3 AND epoch <= $2
//
// Then a paused program that does not yet know of its loss can overwrite nothing.
func (h *Held) Epoch() wire.Epoch { return h.epoch }

// releaseWait limits the time in which Release writes what is queued.
const releaseWait = 5 * time.Second

// Release writes the queued messages and gives the id up. When it returns, another process can take
// the id with Hold at once. HoldIfFree may still be refused for a moment.
func (h *Held) Release() error {
	ctx, cancel := context.WithTimeout(context.Background(), releaseWait)
	defer cancel()
	err := h.Close(ctx)
	<-h.ctx.Done()
	return err
}

// Hold implements IDs, as do the methods up to Dial.
func (p *Program) Hold(ctx context.Context, id string, h Handler) (*Held, error) {
	return p.hold(ctx, id, h, false)
}

func (p *Program) HoldIfFree(ctx context.Context, id string, h Handler) (*Held, error) {
	return p.hold(ctx, id, h, true)
}

func (p *Program) HoldWhenFree(ctx context.Context, id string, h Handler) (*Held, error) {
	pauses := backoff.Policy{First: dialRetry, Max: time.Second}
	for try := 0; ; try++ {
		held, err := p.hold(ctx, id, h, true)
		if refused, ok := errors.AsType[*wire.Error](err); !ok || refused.Code != wire.AlreadyOnline {
			return held, err
		}
		p.awaitFree(ctx, id)
		if !clock.Sleep(ctx, pauses.Pause(try)) { // whoever waits as well may be faster
			return nil, fmt.Errorf("waiting for %q: %w", id, context.Cause(ctx))
		}
	}
}

// lookAgain is the longest time between two attempts to get an id that may be free.
const lookAgain = 5 * time.Second

// awaitFree returns when the id seems to be free, when it cannot be watched, or after lookAgain. A
// watch of bob also covers bob/phone, so bob may be free before the watch says so.
func (p *Program) awaitFree(ctx context.Context, id string) {
	soon, free := context.WithTimeout(ctx, lookAgain)
	defer free()
	self, err := p.itself(soon)
	if err != nil {
		return
	}
	_ = self.Watch(soon, []string{id}, func(at client.Presence) {
		if !at.Online {
			free()
		}
	})
}

func check(id string) error {
	if err := (wire.ClientID{ID: id}).Validate(); err != nil {
		return wire.Errorf(wire.BadRequest, "%v", err)
	}
	return nil
}

func (p *Program) hold(ctx context.Context, id string, h Handler, ifFree bool) (*Held, error) {
	if err := check(id); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(p.ctx, func() { cancel(wire.Errorf(wire.Unavailable, "this program's node or guest has ended")) })()
	held := &Held{stream: h.Stream}
	cfg := client.Config{
		Client: id, Addrs: []string{"this-node:1"}, Groups: h.Groups, OnMessage: h.Message, DisableReconnect: true, Logger: p.cfg.Log,
		IfFree: ifFree,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { // once for each attempt to log in
			lost, lose := context.WithCancel(context.Background())
			held.ctx = lost
			conn, err := p.cfg.Connect(ctx, lose)
			if isFull(err) {
				cancel(err) // another attempt would meet the same limit
			}
			return conn, err
		},
	}
	if cfg.OnMessage == nil {
		cfg.OnMessage = func(client.Message) {}
	}
	var err error
	if held.Client, err = client.Dial(ctx, cfg); err != nil {
		if cause := context.Cause(ctx); isFull(cause) {
			err = cause
		}
		return nil, fmt.Errorf("holding %q: %w", id, err)
	}
	held.epoch = held.State().Epoch
	p.mu.Lock()
	defer p.mu.Unlock()
	if former := p.held[held.ID()]; former == nil || former.epoch < held.epoch {
		p.held[held.ID()] = held
	}
	context.AfterFunc(held.ctx, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.held[held.ID()] == held {
			delete(p.held, held.ID())
		}
	})
	return held, nil
}

// isFull reports whether a guest has no room for another id.
func isFull(err error) bool {
	refused, ok := errors.AsType[*wire.Error](err)
	return ok && refused.Code == wire.Overloaded
}

// ReleaseAll gives up all ids.
func (p *Program) ReleaseAll() {
	p.mu.Lock()
	all := slices.Collect(maps.Values(p.held))
	p.mu.Unlock()
	var releases sync.WaitGroup
	for _, h := range all {
		releases.Go(func() { _ = h.Release() }) // what fails ends with the lease
	}
	releases.Wait()
}

// Run ends the holds of this program when the lease of its node ends. The cluster gives the ids
// away a moment later. Run returns when ctx has ended, no id is held and no stream is served any
// more.
func (p *Program) Run(ctx context.Context) {
	defer p.end()
	for {
		left := p.cfg.LeaseLeft()
		if left <= 0 {
			p.mu.Lock()
			holds := len(p.held) > 0
			p.mu.Unlock()
			if holds {
				p.cfg.CloseAll()
			}
			left = poll
		}
		if !clock.Sleep(ctx, left) {
			return
		}
	}
}

// poll is the time between two looks for a lease.
const poll = 50 * time.Millisecond

func (p *Program) Send(ctx context.Context, to string, payload []byte, opts ...client.SendOption) (client.Result, error) {
	self, err := p.itself(ctx)
	if err != nil {
		return client.Result{Code: wire.ErrorOf(err, wire.Unavailable).Code}, err
	}
	return self.Send(ctx, to, payload, opts...)
}

func (p *Program) Request(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Reply, error) {
	self, err := p.itself(ctx)
	if err != nil {
		return client.Reply{}, err
	}
	return self.Request(ctx, to, payload, opts...)
}

// end waits for everything that the program does here. Its sessions have ended with the gateway.
func (p *Program) end() {
	p.stop()
	p.logins <- struct{}{}
	self := p.self
	<-p.logins
	if self != nil {
		_ = self.Release() // it has ended already
	}
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.streams.Wait()
}

// itself returns the program's own id. The first call logs it in.
func (p *Program) itself(ctx context.Context) (*Held, error) {
	select {
	case p.logins <- struct{}{}:
		defer func() { <-p.logins }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if p.self != nil {
		select {
		case <-p.self.Lost():
			_ = p.self.Release()
		default:
			return p.self, nil
		}
	}
	self, err := p.Hold(ctx, p.cfg.Name, Handler{})
	if err != nil {
		return nil, fmt.Errorf("sending in the name of this program: %w", err)
	}
	p.self = self
	return self, nil
}
