package mesh

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
)

// link is one accepted connection to a peer. All fields but active are fixed once the link is in
// its slot.
type link struct {
	conn      *quic.Conn
	credits   *credits // only for kindBytes, and may be nil
	kind      connKind
	process   uint64 // of the peer
	lanes     int    // of the peer
	dialled   bool   // by this node
	arrived   time.Time
	installed time.Time
	laneCtx   context.Context // ends with the connection, or when another connection takes over
	endLanes  context.CancelFunc
	active    atomic.Int64 // calls in progress, of both sides
}

func newLink(conn *quic.Conn, kind connKind, theirs *hello, arrived time.Time) *link {
	l := &link{conn: conn, kind: kind, process: theirs.Process, lanes: theirs.Lanes, arrived: arrived}
	if kind == kindBytes {
		l.credits = newCredits(conn)
	}
	return l
}

// serve accepts the peer's streams until the connection ends.
func (l *link) serve(s *slot) {
	m := s.p.m
	defer s.lost(l)
	if l.kind == kindData && l.dialled {
		for k := range max(m.cfg.Lanes, l.lanes) {
			if !m.spawn(func() { l.keepLane(s.p, k) }) {
				return
			}
		}
	}
	l.acceptStreams(s.p)
}

func (l *link) acceptStreams(p *peer) {
	p.traffic.begin(l)
	defer p.traffic.end(l)
	p.m.spawn(func() { p.replaceWhenStalled(l) })
	if l.credits != nil {
		p.m.spawn(l.credits.run)
	}
	for {
		st, err := l.conn.AcceptStream(l.conn.Context())
		if err != nil || !p.m.spawn(func() { l.serveStream(p, st) }) {
			return
		}
	}
}

const (
	retireMax  = 5 * time.Second
	retirePoll = 50 * time.Millisecond
)

// retire ends a connection that was replaced by another one, made at the same moment. Its lanes
// move at once. Its calls may finish.
func (l *link) retire(p *peer) {
	l.endLanes()
	deadline := time.Now().Add(retireMax)
	for wait := p.m.limits.retireMin; ; wait = retirePoll {
		select {
		case <-time.After(wait):
		case <-l.conn.Context().Done():
			return
		case <-p.ctx.Done():
		}
		if p.ctx.Err() != nil || l.active.Load() == 0 || time.Now().After(deadline) {
			_ = l.conn.CloseWithError(closeReplaced, "replaced by another connection")
			return
		}
	}
}

// serveStream handles one stream of the peer. A malformed stream is reset, but the connection
// stays.
func (l *link) serveStream(p *peer, st *quic.Stream) {
	var kind [1]byte
	_ = st.SetReadDeadline(time.Now().Add(streamHeadWait))
	if _, err := io.ReadFull(st, kind[:]); err != nil {
		resetStream(st)
		return
	}
	asTunnel := func(int) net.Conn { return newStreamConn(st, p.m.self, p.id) }
	switch {
	case kind[0] == streamCall:
		l.active.Add(1)
		defer l.active.Add(-1)
		p.serveCall(st)
	case p.m.layerOf(l.kind, kind[0]) != nil:
		_ = st.SetReadDeadline(time.Time{})
		p.m.layerOf(l.kind, kind[0]).deliver(newStreamConn(st, p.m.self, p.id))
	case kind[0] == streamBytes && l.kind == kindBytes:
		asBytes := func(head int) net.Conn { return acceptBytes(l.conn, st, l.credits, head, p.m.self, p.id) }
		answerBytes(st, asBytes, func(req []byte) (func(net.Conn), error) { return p.m.cfg.Stream(p.id, req) })
	case kind[0] == streamRelay && l.kind < kinds:
		answerBytes(st, asTunnel, func(req []byte) (func(net.Conn), error) {
			return p.m.relayTunnel(l.kind, req)
		})
	case kind[0] == streamTunnel && l.kind < kinds:
		answerBytes(st, asTunnel, func([]byte) (func(net.Conn), error) {
			return func(stream net.Conn) { p.m.serveTunnel(stream, p.id) }, nil
		})
	case kind[0] == streamLane && l.kind == kindData && !l.dialled:
		l.serveLane(p, st)
	default:
		p.m.log.Warn("stream of unknown kind refused", "peer", p.id, "conn", l.kind.String(), "kind", kind[0])
		resetStream(st)
	}
}

func (l *link) serveLane(p *peer, st *quic.Stream) {
	var k [1]byte
	if _, err := io.ReadFull(st, k[:]); err != nil || int(k[0]) >= MaxLanes {
		resetStream(st)
		return
	}
	s := p.lane(int(k[0]))
	if s == nil {
		resetStream(st)
		return
	}
	_ = st.SetReadDeadline(time.Time{})
	if err := s.AttachProcess(l.laneCtx, &bothWays{Stream: st}, false, l.process); l.laneCtx.Err() == nil && p.ctx.Err() == nil {
		p.m.log.Debug("a lane's stream ended", "peer", p.id, "lane", k[0], "err", err)
	}
}

// keepLane opens a lane's stream, and opens another one if the stream ends before the connection
// does.
func (l *link) keepLane(p *peer, k int) {
	s := p.lane(k)
	if s == nil {
		return
	}
	for {
		st, err := l.conn.OpenStreamSync(l.laneCtx)
		if err == nil {
			if _, err = st.Write([]byte{streamLane, byte(k)}); err != nil {
				resetStream(st)
			} else {
				err = s.AttachProcess(l.laneCtx, &bothWays{Stream: st}, true, l.process)
			}
		}
		select {
		case <-l.laneCtx.Done():
			return
		case <-p.ctx.Done():
			return
		case <-time.After(lanePause):
			p.m.log.Warn("a lane's stream ended, opening another", "peer", p.id, "lane", k, "err", err)
		}
	}
}

// resetStream ends a stream in both directions.
func resetStream(st *quic.Stream) {
	st.CancelRead(1)
	st.CancelWrite(1)
}

// bothWays is a stream whose Close ends both directions, even while another goroutine writes.
type bothWays struct {
	*quic.Stream
	write sync.Mutex // held during Write
	once  sync.Once
}

// Write writes all of p unless the stream ends.
func (b *bothWays) Write(p []byte) (int, error) {
	b.write.Lock()
	defer b.write.Unlock()
	return b.Stream.Write(p)
}

// Close still sends what was written before, unless a Write is blocked. Close cancels a blocked
// Write.
func (b *bothWays) Close() error {
	b.once.Do(func() {
		b.CancelRead(0)
		if !b.write.TryLock() {
			b.CancelWrite(0)
			return
		}
		defer b.write.Unlock()
		_ = b.Stream.Close()
	})
	return nil
}
