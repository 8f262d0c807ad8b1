package writerconn

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
)

// Receiver takes what the writer sends to a node. One goroutine calls its methods.
type Receiver interface {
	// Position returns the last change that was dispatched or skipped.
	Position() store.At
	// Begin says that a new connection brings the changes after at.
	Begin(at store.At)
	// Dispatch takes the next change that the node needs. It and its payload are valid during the
	// call only.
	Dispatch(*store.Change)
	// Skip says that nothing up to at concerns the node.
	Skip(at store.At)
	// Flush is called before the Client waits for the network, and when a connection ends.
	Flush()
}

// Node is what a Client needs to know of its own node.
type Node interface {
	// Leader returns the writer according to this node's copy, or 0.
	Leader() wire.NodeID
	// Voters returns the nodes to try if neither the copy nor another node names a writer.
	Voters() ([]wire.NodeID, error)
	// Full reports whether this node's copy is full. Call Client.Wake after a change.
	Full() bool
	// Cause returns why this node cannot store messages, in words for clients, or "".
	Cause() string
}

// ClientConfig is what a Client works with. Every field is required.
type ClientConfig struct {
	Self     wire.NodeID
	Log      *slog.Logger
	Group    *work.Group // runs all goroutines
	Mesh     *mesh.Mesh
	Local    *Server // this node's own
	Receiver Receiver
	Node     Node
}

// Client is this node's connection to the writer. It outlives the writer: ops without an answer are
// sent again to the next one, in their order. The store recognises those that it has. Its methods are
// safe for concurrent use.
type Client struct {
	cfg ClientConfig
	ctx context.Context

	peer     atomic.Uint64 // the writer; 0: there is no connection
	heard    atomic.Pointer[heard]
	wants    wants
	election election
	elected  chan struct{} // has a token after Elected; capacity 1

	mu    sync.Mutex
	open  map[uint64]*request // without an answer
	last  uint64              // number of the latest request
	next  uint64              // the first that the present connection does not have
	bytes int
	hint  wire.NodeID   // that another node named as the writer
	news  chan struct{} // has a token if there is something to send; capacity 1
}

// request is an op that waits for its answer.
type request struct {
	op     store.Op
	sent   int // how often
	answer func(store.Answer, *wire.Error)
	over   *time.Timer
}

// openBytes bounds the memory of the ops without an answer.
const openBytes = 64 << 20

// NewClient returns a Client that ends with ctx. Ops and interests wait until Run is called.
func NewClient(ctx context.Context, cfg ClientConfig) *Client {
	l := &Client{cfg: cfg, ctx: ctx, open: map[uint64]*request{}, next: 1, news: make(chan struct{}, 1)}
	l.wants.news = l.news
	l.elected = make(chan struct{}, 1)
	context.AfterFunc(ctx, func() { // nobody waits for an answer that cannot come any more
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, r := range l.open {
			r.over.Reset(0)
		}
	})
	return l
}

// Writer returns the node that writes, as far as this one knows; 0: it knows none. It takes no lock.
func (l *Client) Writer() wire.NodeID {
	return wire.NodeID(l.peer.Load())
}

// Waiting counts the ops without an answer.
func (l *Client) Waiting() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open)
}

// Wake makes the Client inform the writer of a change in Node.Full.
func (l *Client) Wake() { work.Wake(l.news) }

// Add sends an op to the writer. answer is called once, from any goroutine. With wire.Timeout the
// op may have taken effect. The Client keeps op.
func (l *Client) Add(op store.Op, timeout time.Duration, answer func(store.Answer, *wire.Error)) {
	l.mu.Lock()
	if l.bytes > 0 && l.bytes+cost(&op) > openBytes {
		l.mu.Unlock()
		answer(store.Answer{}, wire.Errorf(wire.Overloaded, "too many messages of this node wait until they are stored"))
		return
	}
	if l.ctx.Err() != nil {
		timeout = 0
	}
	l.last++
	ref := l.last
	l.open[ref] = &request{op: op, answer: answer, over: time.AfterFunc(timeout, func() { l.giveUp(ref) })}
	l.bytes += cost(&op)
	l.mu.Unlock()
	work.Wake(l.news)
}

func cost(op *store.Op) int { return 200 + len(op.Payload) + len(op.Data) + wire.RefBytes(op.Refs) }

// take removes a request, or returns nil if it was answered already.
func (l *Client) take(ref uint64) *request {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.open[ref]
	if r != nil {
		r.over.Stop()
		delete(l.open, ref)
		l.bytes -= cost(&r.op)
	}
	return r
}

// Run keeps a connection to the writer until the Client ends. With all, the node had clients when the
// store was founded, who get the first change, too.
func (l *Client) Run(all bool) {
	started := clock.Now()
	pauses := backoff.Policy{First: 10 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: backoff.Around}
	for try := 0; l.ctx.Err() == nil; try++ {
		began := clock.Now()
		err := l.connect(all)
		if clock.Now()-began > time.Second || clock.Now()-started < time.Second { // a new store elects at once
			try = 0
		}
		l.cfg.Log.Debug("no connection to the writer of stored conversations", "err", err)
		select {
		case <-time.After(pauses.Pause(try)):
		case <-l.elected:
			try = 0
		case <-l.ctx.Done():
		}
	}
}

// Guess returns the node that most likely writes.
func (l *Client) Guess() wire.NodeID {
	if id := l.cfg.Node.Leader(); id != 0 {
		return id
	}
	l.mu.Lock()
	hint := l.hint
	l.hint = 0
	l.mu.Unlock()
	if hint != 0 {
		return hint
	}
	if ids, err := l.cfg.Node.Voters(); err == nil && len(ids) > 0 {
		return ids[rand.N(len(ids))]
	}
	return 0
}

// connect serves one connection to its end.
func (l *Client) connect(all bool) error {
	to := l.Guess()
	ctx, end, _ := l.election.watch(l.ctx, to)
	defer end(nil)
	if now := l.cfg.Node.Leader(); now != 0 && now != to { // elected before the watch began
		return errDeposed
	}
	conn, err := l.dialWithin(ctx, to)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	in := bufio.NewReaderSize(flushing{watched{conn}, l.cfg.Receiver.Flush}, 64<<10)
	out := bufio.NewWriterSize(progressConn{conn}, 64<<10)
	var welcome connWelcome
	if err = sendFrame(out, frameHello, &connHello{l.cfg.Receiver.Position(), all}); err == nil {
		err = readFrame(in, frameHello, &welcome)
	}
	if err != nil {
		return err
	}
	l.hear(welcome.Cause)
	if welcome.Leader != to {
		l.mu.Lock()
		l.hint = welcome.Leader
		l.mu.Unlock()
		return fmt.Errorf("node %s does not write", to)
	}
	l.election.confirm(ctx, to)
	l.cfg.Receiver.Begin(welcome.Position)
	l.wants.restart(welcome.Position)
	defer l.wants.restart(0)
	l.mu.Lock()
	l.next = l.last + 1
	for ref := range l.open {
		l.next = min(l.next, ref)
	}
	l.mu.Unlock()
	l.peer.Store(uint64(to))
	defer l.peer.Store(0)
	work.Wake(l.news)
	sent := make(chan error, 1)
	if !l.cfg.Group.Go(func() { sent <- l.send(ctx, conn, out) }) {
		return l.ctx.Err()
	}
	err = l.read(in)
	end(nil)
	return errors.Join(err, <-sent)
}

// dialWithin is dial, but returns as soon as ctx ends.
func (l *Client) dialWithin(ctx context.Context, to wire.NodeID) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	dialled := make(chan result)
	l.cfg.Group.Go(func() { // the group closes only after ctx has ended
		conn, err := l.dial(to)
		select {
		case dialled <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	})
	select {
	case r := <-dialled:
		return r.conn, r.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// dial connects to a node, which may be this one.
func (l *Client) dial(to wire.NodeID) (net.Conn, error) {
	switch to {
	case 0:
		return nil, errors.New("no voter is known")
	case l.cfg.Self:
		here, there := net.Pipe()
		if !l.cfg.Group.Go(func() { l.cfg.Local.serve(there, true) }) {
			return nil, net.ErrClosed
		}
		return here, nil
	}
	return l.cfg.Mesh.Layer(mesh.HistoryFeed).Dial(raft.ServerAddress(to.String()), 2*time.Second)
}

// send writes requests as they come.
func (l *Client) send(ctx context.Context, conn net.Conn, out *bufio.Writer) error {
	defer conn.Close() // so that read ends, too
	for full := false; ; {
		select {
		case <-l.news:
		case <-ctx.Done():
			return nil
		}
		runtime.Gosched() // other sessions may add ops to the same packet
		if now := l.cfg.Node.Full(); now != full {
			full = now
			if err := writeBlock(out, frameSpace, []byte{map[bool]byte{false: 1}[full]}); err != nil {
				return err
			}
		}
		if err := l.wants.flush(out); err != nil {
			return err
		}
		for ref, r := l.unsent(); r != nil; ref, r = l.unsent() {
			if err := writeOp(out, ref, &r.op); err != nil {
				return err
			}
		}
		if err := out.Flush(); err != nil {
			return err
		}
	}
}

// unsent returns the next request that the present connection does not have, or nil.
func (l *Client) unsent() (uint64, *request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) == 0 {
		l.next = l.last + 1
	}
	for ; l.next <= l.last; l.next++ {
		if r := l.open[l.next]; r != nil {
			r.sent++
			l.next++
			return l.next - 1, r
		}
	}
	return 0, nil
}

// Silence is how long the writer may say nothing, also before its hello. Another node may write
// then. The connection itself can take much longer to end.
const (
	Silence    = 2 * time.Second
	aliveEvery = 375 * time.Millisecond // with every third heartbeat of an idle Raft group
)

// watched is a connection whose reads fail after Silence.
type watched struct{ net.Conn }

func (w watched) Read(b []byte) (int, error) {
	_ = w.SetReadDeadline(time.Now().Add(Silence))
	return w.Conn.Read(b)
}

// flushing is a reader that flushes before each read, so that no message waits for the network.
type flushing struct {
	io.Reader
	flush func()
}

func (f flushing) Read(b []byte) (int, error) {
	f.flush()
	return f.Reader.Read(b)
}

// read handles answers and changes until the connection ends.
func (l *Client) read(in *bufio.Reader) error {
	changes := arrivals{wants: &l.wants, dispatch: l.cfg.Receiver.Dispatch, skip: l.cfg.Receiver.Skip}
	defer changes.reached(never)
	defer l.cfg.Receiver.Flush()
	for {
		kind, body, err := readAny(in)
		if err != nil {
			return err
		}
		switch kind {
		case frameAnswer:
			a, err := readAnswer(body)
			if err != nil {
				return err
			}
			switch r := l.take(a.ref); {
			case r == nil:
			case r.sent > 1 && r.refusedBy(a.Code): // an earlier writer may have taken it
				r.answer(store.Answer{}, wire.Errorf(wire.Timeout, perhapsStored))
			default:
				r.answer(a.Answer, nil)
			}
		case frameRefusal:
			if err := l.refused(body); err != nil {
				return err
			}
		case frameChange:
			if err := changes.change(body); err != nil {
				return err
			}
		case frameProgress:
			if err := changes.progress(body); err != nil {
				return err
			}
		case frameAlive:
			l.wants.selectOnly()
		default:
			return fmt.Errorf("a frame of type %d", kind)
		}
	}
}

// refusedBy reports whether an answer is a refusal that depends on the moment: the store has filled
// up, or the user has left, or a deletion hides that the op is a repeat.
func (r *request) refusedBy(code wire.Code) bool {
	switch code {
	case wire.Stored, wire.OK, wire.Joined, wire.Left, wire.BadRequest, store.Reopens:
		return false
	case wire.Superseded: // a later holder hides whether the first attempt has saved the state, or the schedule
		return r.op.Kind == store.SaveState || r.op.Kind == store.Commit || r.op.Kind == store.ClearState || r.op.Scheduling != nil
	}
	// The refusals of an author stay true: the message is gone, or another user's.
	return store.TraitsOf(r.op.Kind).Maker != store.Author && r.op.Kind != store.CancelJob || code == wire.Full
}

const perhapsStored = "the message may be stored: retry it with the same id"

// giveUp answers a request whose time is up.
func (l *Client) giveUp(ref uint64) {
	if r := l.take(ref); r != nil {
		r.fail(r.sent > 0, l.cause())
	}
}
