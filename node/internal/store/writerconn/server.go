package writerconn

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
)

// Writer is what a Server needs of the node that may write. Its methods are safe for concurrent use.
type Writer interface {
	// Lead returns the term in which this node writes, or nil.
	Lead() *Term
	// AwaitEnd returns an error when a term or ctx has ended.
	AwaitEnd(ctx context.Context, term uint64) error
	// Guess returns the node that most likely writes, or 0.
	Guess() wire.NodeID
	// Add queues an op for a batch, and calls done once. After the end of conn, the op must not be
	// stored. Server.Wake must follow each batch.
	Add(conn context.Context, op store.Op, done func(store.Answer, error)) error
	// Rejection reports whether the error of an op means that the store has rejected it, and why. The
	// connection then goes on.
	Rejection(err error) (cause string, rejected bool)
	// Cause returns why this node cannot store messages, in words for clients, or "".
	Cause() string
	// CutOff returns an error while this node must take no ops.
	CutOff() error

	// Backup returns all that is stored, and its size. Restore replaces it.
	Backup(ctx context.Context) (io.ReadCloser, int64, error)
	Restore(ctx context.Context, backup io.Reader) error
}

// Term is a time in which this node writes.
type Term struct {
	Number uint64
	Store  Feed
}

// Feed is the part of store.Storage that has the changes in their order.
type Feed interface {
	Last() store.At
	Timeline() store.Timeline
	Feed(ctx context.Context, after store.At) ([]store.Change, error)
}

// Server serves the connections of all nodes while this node writes, and otherwise names the writer to them.
// Its methods are safe for concurrent use.
type Server struct {
	ctx    context.Context
	self   wire.NodeID
	group  *work.Group
	writer Writer

	conns       sync.Map               // has each *served as a key
	fanout      atomic.Pointer[fanout] // of the last term in which this node wrote
	full        atomic.Int32           // connections of nodes whose disk has no space
	maintenance chan struct{}          // full while a backup is made or restored
}

// NewServer returns a Server that ends with ctx. group runs its goroutines.
func NewServer(ctx context.Context, self wire.NodeID, group *work.Group, writer Writer) *Server {
	return &Server{ctx: ctx, self: self, group: group, writer: writer, maintenance: make(chan struct{}, 1)}
}

// Full reports whether the disk of a connected node has no space.
func (w *Server) Full() bool { return w.full.Load() > 0 }

// Accept takes connections from other nodes until the Server ends.
func (w *Server) Accept(m *mesh.Mesh) {
	layer := m.Layer(mesh.HistoryFeed)
	stop := context.AfterFunc(w.ctx, func() { _ = layer.Close() })
	defer stop()
	for {
		conn, err := layer.Accept()
		if err != nil {
			return
		}
		if !w.group.Go(func() { w.serve(conn, false) }) {
			_ = conn.Close()
		}
	}
}

// served is the writer's end of a connection.
type served struct {
	w      *Server
	conn   net.Conn
	ctx    context.Context
	end    context.CancelCauseFunc
	local  bool
	outlet *outlet

	out *bufio.Writer // owned by the goroutine that feeds

	mu       sync.Mutex
	answers  []answered
	refusals []refusal
	news     chan struct{} // has a token after a batch; capacity 1
	slots    chan struct{} // one for each op without an answer
	full     bool          // owned by the goroutine that reads
}

// hasCapacity records whether the node's disk has space. While one has none, no message is stored: the
// disk would end that node, and with it its part in the routing table.
func (s *served) hasCapacity(slots bool) {
	switch {
	case slots && s.full:
		s.w.full.Add(-1)
	case !slots && !s.full:
		s.w.full.Add(1)
	}
	s.full = !slots
}

// MaxOps is how many ops of one connection may wait. The node at its other end holds the others.
const MaxOps = 1 << 14

// serve serves a connection to its end. A local one comes from this node.
func (w *Server) serve(conn net.Conn, local bool) {
	defer conn.Close()
	s := &served{
		w: w, conn: conn, local: local, out: bufio.NewWriterSize(progressConn{conn}, 64<<10),
		news: make(chan struct{}, 1), slots: make(chan struct{}, MaxOps),
	}
	s.ctx, s.end = context.WithCancelCause(w.ctx)
	defer s.end(nil)
	defer s.hasCapacity(true)
	defer context.AfterFunc(s.ctx, func() { _ = conn.Close() })()
	in := bufio.NewReaderSize(conn, 64<<10)
	_ = conn.SetReadDeadline(time.Now().Add(writeWait))
	kind, body, err := readAny(in)
	_ = conn.SetReadDeadline(time.Time{})
	var hello connHello
	switch {
	case err != nil:
		return
	case kind == frameBackup || kind == frameRestore:
		w.serveMaintenance(s, kind, in)
		return
	case kind != frameHello || wire.Unmarshal(body, &hello) != nil:
		return
	}
	term := w.writer.Lead()
	welcome := w.welcome(term, hello)
	if sendFrame(s.out, frameHello, &welcome) != nil || term == nil {
		return
	}
	s.outlet = w.outlet(term, welcome.Position, s.news)
	defer s.outlet.close()
	for _, f := range []func() error{s.feed, func() error { return w.writer.AwaitEnd(s.ctx, term.Number) }} {
		if !w.group.Go(func() { s.end(f()) }) {
			return
		}
	}
	s.end(s.read(in))
}

// welcome answers a hello. Without a term it names another node, if it knows one.
func (w *Server) welcome(term *Term, hello connHello) connWelcome {
	if term == nil {
		leader := w.writer.Guess()
		if leader == w.self {
			leader = 0 // it is about to write, or has just lost the leadership
		}
		return connWelcome{Leader: leader, Cause: w.writer.Cause()}
	}
	from, last := hello.Position, term.Store.Last()
	if from == 0 && !hello.All || last < from || term.Store.Timeline().Distance(from, last) > maxBehind {
		from = last
	}
	return connWelcome{Leader: w.self, Position: from, Cause: w.writer.Cause()}
}

// maxBehind is how many changes a node may lag behind to get them one by one. Beyond that, its
// clients ask for what they missed.
const maxBehind = 100_000

// read takes ops until the connection ends.
func (s *served) read(in *bufio.Reader) error {
	for {
		kind, body, err := readAny(in)
		if err != nil {
			return err
		}
		if kind == frameSpace && len(body) == 1 {
			s.hasCapacity(body[0] == 1)
			continue
		}
		if kind == frameWant || kind == frameUnwant || kind == frameOnly {
			if err := s.outlet.read(kind, body); err != nil {
				return err
			}
			continue
		}
		ref, op, err := readOp(body)
		if err != nil || kind != frameOp {
			return errors.Join(err, fmt.Errorf("a frame of type %d", kind))
		}
		select {
		case s.slots <- struct{}{}:
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		}
		err = s.w.writer.Add(s.ctx, op, func(a store.Answer, err error) {
			<-s.slots
			if err != nil {
				s.failed(ref, err)
				return
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.answers = append(s.answers, answered{ref, a})
		})
		if err != nil {
			return err
		}
	}
}
