package keep

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/history"
	"imroute/node/work"
)

// line is this node's connection to the writer. It outlives the writer: ops without an answer are
// sent again to the next one, in their order. The store recognises those that it has.
type line struct {
	k   *Keeper
	all bool // the store was founded when this node had clients, who get the first change, too

	heard atomic.Pointer[heard]
	wants wants

	gathered gathering // owned by the goroutine in run

	mu    sync.Mutex
	open  map[uint64]*request // without an answer
	last  uint64              // number of the latest request
	next  uint64              // the first that the present connection does not have
	bytes int
	peer  wire.NodeID   // the writer; 0: there is no connection
	hint  wire.NodeID   // that another node named as the writer
	news  chan struct{} // has a token if there is something to send; capacity 1
}

// request is an op that waits for its answer.
type request struct {
	op     history.Op
	sent   int // how often
	answer func(history.Answer, *wire.Error)
	over   *time.Timer
}

// openBytes bounds the memory of the ops without an answer.
const openBytes = 64 << 20

func (l *line) init(k *Keeper) {
	l.k, l.open, l.next, l.news = k, map[uint64]*request{}, 1, make(chan struct{}, 1)
	l.wants.news, l.gathered.give = l.news, k.give
	context.AfterFunc(k.ctx, func() { // nobody waits for an answer that cannot come any more
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, r := range l.open {
			r.over.Reset(0)
		}
	})
}

// writer returns the node that writes, as far as this one knows; 0: it knows none.
func (l *line) writer() wire.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.peer
}

// add sends an op to the writer. answer is called once, from any goroutine. With wire.Timeout the
// op may have taken effect. The line keeps op.
func (l *line) add(op history.Op, timeout time.Duration, answer func(history.Answer, *wire.Error)) {
	if why := l.k.found(); why != nil {
		answer(history.Answer{}, why)
		return
	}
	l.mu.Lock()
	if l.bytes > 0 && l.bytes+cost(&op) > openBytes {
		l.mu.Unlock()
		answer(history.Answer{}, wire.Errorf(wire.Overloaded, "too many messages of this node wait until they are stored"))
		return
	}
	if l.k.ctx.Err() != nil {
		timeout = 0
	}
	l.last++
	ref := l.last
	l.open[ref] = &request{op: op, answer: answer, over: time.AfterFunc(timeout, func() { l.giveUp(ref) })}
	l.bytes += cost(&op)
	l.mu.Unlock()
	work.Wake(l.news)
}

func cost(op *history.Op) int { return 200 + len(op.Payload) + wire.RefBytes(op.Refs) }

// take removes a request, or returns nil if it was answered already.
func (l *line) take(ref uint64) *request {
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

// run keeps a connection to the writer.
func (l *line) run() {
	started := clock.Now()
	for wait := 10 * time.Millisecond; ; wait = min(2*wait, 500*time.Millisecond) {
		began := clock.Now()
		err := l.connect()
		if l.k.ctx.Err() != nil {
			return
		}
		if clock.Now()-began > time.Second || clock.Now()-started < time.Second { // a new store elects at once
			wait = 10 * time.Millisecond
		}
		l.k.cfg.Log.Debug("no line to the writer of stored conversations", "err", err)
		if !clock.Sleep(l.k.ctx, wait/2+rand.N(wait)) {
			return
		}
	}
}

// guess returns the node that most likely writes.
func (l *line) guess() wire.NodeID {
	if c := l.k.copy.Load(); c != nil {
		if id, ok := c.Leader(); ok {
			return id
		}
	}
	l.mu.Lock()
	hint := l.hint
	l.hint = 0
	l.mu.Unlock()
	if hint != 0 {
		return hint
	}
	if ids, err := l.k.cfg.Routing.Voters(); err == nil && len(ids) > 0 {
		return ids[rand.N(len(ids))]
	}
	return 0
}

// connect serves one connection to its end.
func (l *line) connect() error {
	to := l.guess()
	conn, err := l.dial(to)
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(l.k.ctx)
	defer end()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	in := bufio.NewReaderSize(flushing{watched{conn}, &l.gathered}, 64<<10)
	out := bufio.NewWriterSize(patient{conn}, 64<<10)
	var welcome lineWelcome
	if err = sendFrame(out, frameHello, &lineHello{history.At(l.k.position.Load()), l.all}); err == nil {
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
	l.k.begins(welcome.Position)
	l.wants.restart(welcome.Position)
	defer l.wants.restart(0)
	l.mu.Lock()
	l.peer, l.next = to, l.last+1
	for ref := range l.open {
		l.next = min(l.next, ref)
	}
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		l.peer = 0
		l.mu.Unlock()
	}()
	work.Wake(l.news)
	sent := make(chan error, 1)
	if !l.k.group.Go(func() { sent <- l.send(ctx, conn, out) }) {
		return l.k.ctx.Err()
	}
	err = l.read(in)
	end()
	return errors.Join(err, <-sent)
}

// dial connects to a node, which may be this one.
func (l *line) dial(to wire.NodeID) (net.Conn, error) {
	switch to {
	case 0:
		return nil, errors.New("no voter is known")
	case l.k.cfg.Self:
		here, there := net.Pipe()
		if !l.k.group.Go(func() { l.k.writer.serve(there, true) }) {
			return nil, net.ErrClosed
		}
		return here, nil
	}
	return l.k.cfg.Mesh.Layer(mesh.HistoryFeed).Dial(raft.ServerAddress(to.String()), 2*time.Second)
}

// send writes requests as they come.
func (l *line) send(ctx context.Context, conn net.Conn, out *bufio.Writer) error {
	defer conn.Close() // so that read ends, too
	for full := false; ; {
		select {
		case <-l.news:
		case <-ctx.Done():
			return nil
		}
		runtime.Gosched() // other sessions may add ops to the same packet
		if now := l.k.full.Load(); now != full {
			full = now
			if err := writeBlock(out, frameRoom, []byte{map[bool]byte{false: 1}[full]}); err != nil {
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
func (l *line) unsent() (uint64, *request) {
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

// lineSilence is how long the writer may say nothing, also before its hello. Another node may write
// then. The connection itself can take much longer to end.
const (
	lineSilence = 2 * time.Second
	aliveEvery  = lineSilence / 5
)

// watched is a connection whose reads fail after lineSilence.
type watched struct{ net.Conn }

func (w watched) Read(b []byte) (int, error) {
	_ = w.SetReadDeadline(time.Now().Add(lineSilence))
	return w.Conn.Read(b)
}

// read handles answers and changes until the connection ends.
func (l *line) read(in *bufio.Reader) error {
	changes := arrivals{wants: &l.wants, dispatch: l.k.dispatch, skip: l.k.skip}
	defer changes.reached(never)
	defer l.gathered.flush()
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
				r.answer(history.Answer{}, wire.Errorf(wire.Timeout, perhapsStored))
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
			if l.k.revised() {
				l.wants.selectOnly()
			}
		default:
			return fmt.Errorf("a frame of type %d", kind)
		}
	}
}

// refusedBy tells whether an answer is a refusal that depends on the moment: the store has filled
// up, or the user has left, or a deletion hides that the op is a repeat.
func (r *request) refusedBy(code wire.Code) bool {
	switch code {
	case wire.Stored, wire.OK, wire.Joined, wire.Left, wire.BadRequest:
		return false
	}
	return r.op.Kind != history.Recall // its refusals stay true: the message is gone, or another user's
}

const perhapsStored = "the message may be stored: repeat it with the same id"

// giveUp answers a request whose time is up.
func (l *line) giveUp(ref uint64) {
	if r := l.take(ref); r != nil {
		r.fail(r.sent > 0, l.cause())
	}
}
