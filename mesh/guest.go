package mesh

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
)

// Guest is the connection between a node and a guest: see package guest. Both sides open streams of
// bytes and send signals.
type Guest struct {
	conn *quic.Conn
	// bulk is a second connection, for the streams between programs. They may be so many that no other could open.
	bulk    atomic.Pointer[guestConn]
	answers GuestAnswers

	socket  *socket        // only on the program's side, like streams
	streams sync.WaitGroup // that the member opened
}

// guestConn is one of the two connections of a guest.
type guestConn struct {
	*quic.Conn
	credits *credits // only for Guest.bulk, and may be nil
}

// guestStreams is the number of streams that a guest accepts. It does not limit, because the nodes do.
const guestStreams = 1 << 30

// Take decides about a request for a stream of bytes. After the answer, serve gets the stream.
type Take func(req []byte) (serve func(net.Conn), err error)

// GuestAnswers is what a side does when the other one wants something.
type GuestAnswers struct {
	Take   Take
	Signal func([]byte) // must return soon
}

// guestHello is the length of the first message on each connection of a guest. The node answers
// with a proof. The message consists of:
//
//	32 bytes  proof that the program knows the key
//	 8 bytes  random number, the same on both connections
//	 1 byte   1 for the connection of bulk
const guestHello = sha256.Size + 8 + 1

// guestProof returns the proof that a side knows the shared key. It is valid on this connection
// only, so nobody in between can pass it on.
func guestProof(conn *quic.Conn, key []byte, side string) ([]byte, error) {
	state := conn.ConnectionState().TLS
	b, err := state.ExportKeyingMaterial("EXPORTER-imroute-guest", nil, sha256.Size)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, key)
	_, _ = mac.Write(append([]byte(side), b...)) // never fails
	return mac.Sum(nil), nil
}

func checkProof(got []byte, conn *quic.Conn, key []byte, side string) error {
	want, err := guestProof(conn, key, side)
	if err == nil && !hmac.Equal(got, want) {
		err = refuse(identity.ErrRefused, "the %s has another secret or cluster name", side)
	}
	return err
}

// isTooOld reports whether the other side runs a release before 0.10.0, the first one with reliable resets and credit.
func isTooOld(conn *quic.Conn) bool {
	return !conn.ConnectionState().SupportsStreamResetPartialDelivery.Remote
}

// DialGuest connects a guest to the node at addr. Both must know the same key.
func DialGuest(ctx context.Context, addr string, key []byte, listen PacketListener, answers func(*Guest) GuestAnswers) (*Guest, error) {
	s, err := dialSocket(listen)
	if err != nil {
		return nil, err
	}
	number := wire.NewID()
	var both [2]*quic.Conn
	for i := range both {
		conf := defaultLimits.quicConfig()
		if i > 0 {
			conf = forBytes(conf, guestStreams)
		}
		if both[i], err = dialGuest(ctx, s, addr, conf, key, number, byte(i)); err != nil {
			s.close() // and the other connection
			return nil, fmt.Errorf("node at %s: %w", addr, closedBecause(err))
		}
	}
	g := &Guest{conn: both[0], socket: s}
	bulk := &guestConn{both[1], newCredits(both[1])}
	g.bulk.Store(bulk)
	g.answers = answers(g)
	for _, conn := range []*guestConn{{Conn: g.conn}, bulk} {
		g.streams.Go(func() {
			defer g.end(closeReplaced) // neither is of use without the other
			g.serve(conn)
		})
	}
	return g, nil
}

func dialGuest(ctx context.Context, s *socket, addr string, conf *quic.Config, key []byte, number uint64, bulk byte) (*quic.Conn, error) {
	to, err := resolve(ctx, addr, nil)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, defaultLimits.dialTimeout, errNoAnswer)
	defer cancel()
	conn, err := s.Dial(ctx, to, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{alpnGuest}, ServerName: "imroute",
		InsecureSkipVerify: true, // the node proves that it knows the key
	}, conf)
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return nil, err
	}
	proof, err := guestProof(conn, key, "program")
	if err == nil {
		var st *quic.Stream
		if st, err = firstStream(ctx, conn.OpenStreamSync); err == nil {
			_, err = st.Write(append(binary.BigEndian.AppendUint64(proof, number), bulk))
			_ = st.Close()
		}
		if err == nil {
			_, err = io.ReadFull(st, proof)
		}
	}
	if err == nil {
		err = checkProof(proof, conn, key, "node")
	}
	if err == nil && isTooOld(conn) {
		err = refuse(identity.ErrRefused, "the node is too old for this guest: upgrade the cluster to 0.10.0 or later")
	}
	if err != nil {
		closeWith(conn, err)
	}
	return conn, err
}

// provenKey returns the key that a guest's proof was made with.
func (m *Mesh) provenKey(conn *quic.Conn, proof []byte) ([]byte, error) {
	var err error = refuse(identity.ErrRefused, "this node has no cluster secret, so it accepts no guests: start it with --cluster and --secret-file")
	for key := range m.cfg.Membership.GuestKeys {
		if err = checkProof(proof, conn, key, "program"); err == nil {
			return key, nil
		}
	}
	return nil, err
}

// admitGuest serves a guest that proves that it knows the key.
func (m *Mesh) admitGuest(ctx context.Context, conn *quic.Conn) error {
	st, err := firstStream(ctx, conn.AcceptStream)
	if err != nil {
		return err
	}
	hello := make([]byte, guestHello)
	if _, err := io.ReadFull(st, hello); err != nil {
		return err
	}
	key, err := m.provenKey(conn, hello[:sha256.Size])
	if err != nil {
		return err
	}
	if isTooOld(conn) {
		return refuse(identity.ErrRefused, "this guest is too old for the cluster: build the program with imroute 0.10.0 or later")
	}
	number, bulk := binary.BigEndian.Uint64(hello[sha256.Size:]), hello[guestHello-1] == 1
	proof, err := guestProof(conn, key, "node")
	if err != nil {
		return err
	}
	admitted := &guestConn{Conn: conn}
	if bulk {
		admitted.credits = newCredits(conn)
	}
	g := m.guest(number, admitted, bulk)
	if g == nil {
		return errors.New("a guest opens one main connection, and after that one for streams: this connection is neither")
	}
	if !m.spawn(func() {
		defer m.forgetGuest(number, g)
		defer context.AfterFunc(m.ctx, g.Close)()
		g.serve(admitted)
		if endedByStall(conn) {
			m.log.Warn("a guest's connection made no progress and was closed", "addr", conn.RemoteAddr().String(), "hint", stallHint)
		}
	}) {
		return ErrClosed
	}
	if _, err := st.Write(proof); err != nil {
		return err
	}
	return st.Close()
}

// guest records a connection of a guest. It returns nil if the guest already has one of this kind,
// or if the connection for streams comes before the main one.
func (m *Mesh) guest(number uint64, conn *guestConn, bulk bool) *Guest {
	m.mu.Lock()
	defer m.mu.Unlock()
	g := m.guests[number]
	switch {
	case bulk && g != nil && g.bulk.CompareAndSwap(nil, conn):
	case !bulk && g == nil:
		g = &Guest{conn: conn.Conn}
		g.answers = m.cfg.Guest(g)
		m.guests[number] = g
	default:
		return nil
	}
	return g
}

func (m *Mesh) forgetGuest(number uint64, g *Guest) {
	m.mu.Lock()
	delete(m.guests, number) // first, so that no other connection comes after the end
	m.mu.Unlock()
	g.end(closeReplaced)
}

// serve answers the other side until the connection ends, and waits for what it began.
func (g *Guest) serve(conn *guestConn) {
	var streams sync.WaitGroup
	defer streams.Wait()
	if conn.credits != nil {
		streams.Go(conn.credits.run)
	}
	streams.Go(func() {
		if awaitStall(conn.Conn, defaultLimits.stallWait) {
			_ = conn.CloseWithError(closeStalled, stallReason)
		}
	})
	streams.Go(func() {
		for {
			b, err := conn.ReceiveDatagram(conn.Context())
			if err != nil {
				return
			}
			g.answers.Signal(b)
		}
	})
	for {
		st, err := conn.AcceptStream(conn.Context())
		if err != nil {
			return
		}
		streams.Go(func() {
			var kind [1]byte
			_ = st.SetReadDeadline(time.Now().Add(streamHeadWait))
			if _, err := io.ReadFull(st, kind[:]); err != nil || kind[0] != streamBytes {
				resetStream(st)
				return
			}
			answerBytes(st, func(head int) net.Conn { return acceptBytes(conn.Conn, st, conn.credits, head, 0, 0) }, g.answers.Take)
		})
	}
}

// OpenStream asks the other side for a stream of bytes: see Mesh.OpenStream. bulk is for streams
// whose reader may be slow.
func (g *Guest) OpenStream(ctx context.Context, req []byte, bulk bool) (net.Conn, error) {
	conn := &guestConn{Conn: g.conn}
	if bulk {
		conn = g.bulk.Load()
	}
	if conn == nil {
		return nil, ErrClosed // not open yet
	}
	st, err := openSoon(ctx, conn.Conn)
	if err != nil {
		return nil, closedBecause(err)
	}
	s := newByteStream(conn.Conn, st, conn.credits, acceptanceSize, 0, 0)
	if err := s.ask(ctx, req); err != nil {
		return nil, closedBecause(err)
	}
	return s, nil
}

// OpenStreams counts the streams of both sides that were opened with bulk, and that Close would cut.
func (g *Guest) OpenStreams() int {
	if bulk := g.bulk.Load(); bulk != nil && bulk.credits != nil {
		return bulk.credits.count()
	}
	return 0
}

// Signal sends a few bytes that may get lost. No stream can hold them up.
func (g *Guest) Signal(b []byte) error { return g.conn.SendDatagram(b) }

// Context ends with the connection.
func (g *Guest) Context() context.Context { return g.conn.Context() }

// Left tells whether the other side has called Close.
func (g *Guest) Left() bool {
	app, ok := errors.AsType[*quic.ApplicationError](context.Cause(g.conn.Context()))
	return ok && app.Remote && app.ErrorCode == closeBye
}

func (g *Guest) end(code quic.ApplicationErrorCode) {
	_ = g.conn.CloseWithError(code, "")
	if bulk := g.bulk.Load(); bulk != nil {
		_ = bulk.CloseWithError(code, "")
	}
}

// Close ends the connection. On the program's side it waits for the streams that the member opened.
func (g *Guest) Close() {
	g.end(closeBye)
	g.streams.Wait()
	if g.socket != nil {
		g.socket.close()
	}
}
