package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/transport"
	"imroute/testdata/kit/wait"
)

// lines is a protocol of text lines. The first names the client. Each further one lets the node
// write one more outbound message, and is echoed.
type lines struct {
	host      transport.ProtocolSession
	in        *bufio.Reader
	line      string
	credit    atomic.Int64
	unwritten chan int
}

func (p *lines) Login() error { return p.Await() }

func (p *lines) Identify(context.Context) (auth.Identity, *wire.Error) {
	return auth.Identity{Client: wire.ClientID{ID: strings.TrimSpace(p.line)}}, nil
}

func (p *lines) Start(context.Context) *wire.Error {
	if p.line == "expired\n" {
		p.host.Close(wire.TokenExpired, "")
	}
	p.host.Reply([]byte("welcome\n"))
	return nil
}

func (p *lines) Await() (err error) {
	p.line, err = p.in.ReadString('\n')
	return err
}

func (p *lines) Handle() *wire.Error {
	p.host.Reply([]byte(p.line))
	p.credit.Add(1)
	p.host.Resume()
	return nil
}

func (p *lines) Accept(m *wire.Forward) (transport.Parcel, wire.Code) {
	return transport.Parcel{Outbound: &line{p, string(m.Payload)}, Size: len(m.Payload) + 1}, wire.None
}

func (p *lines) AcceptShared(*wire.Shared) (transport.Parcel, wire.Code) {
	return transport.Parcel{}, wire.NotOwner
}

func (p *lines) AppendKick(dst []byte, f *wire.Frame) []byte { return fmt.Appendln(dst, f.Code) }
func (p *lines) End(unwritten []transport.Outbound)          { p.unwritten <- len(unwritten) }
func (p *lines) Limit(int, *wire.Room)                       {}
func (p *lines) Release()                                    {}
func (p *lines) Idle() time.Duration                         { return 0 }
func (p *lines) Notice(*wire.Frame) bool                     { return true }

type line struct {
	p    *lines
	text string
}

func (l *line) Tail() []byte { return nil }

func (l *line) Append(dst []byte) ([]byte, wire.Code) {
	if l.p.credit.Load() == 0 {
		return dst, wire.Overloaded
	}
	l.p.credit.Add(-1)
	return fmt.Appendln(dst, l.text), wire.None
}

// loginByLines logs bob in.
func loginByLines(t *testing.T, unwritten chan int) (r *rig, s *Session, exchange func(say, want string)) {
	r, exchange = dialByLines(t, unwritten)
	exchange("bob\n", "welcome\n")
	return r, r.node.session(t, "bob"), exchange
}

// dialByLines connects to a new gateway. exchange sends a text, and demands an answer.
func dialByLines(t *testing.T, unwritten chan int) (r *rig, exchange func(say, want string)) {
	speak := func(_ *Session, s transport.ByteStream, h transport.ProtocolSession) transport.Protocol {
		return &lines{host: h, in: bufio.NewReader(s.Reader()), unwritten: unwritten}
	}
	r = newRig(t, func(c *Config, _ *fakeNode) {
		c.Fronts = []*Front{{Name: "lines", Addr: "127.0.0.1:0", Speak: speak}}
	})
	conn, err := net.Dial("tcp", r.Addr("lines"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	exchange = func(say, want string) {
		t.Helper()
		_, _ = io.WriteString(conn, say) // reading fails too
		got := make([]byte, len(want))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
			t.Fatalf("got %q (%v), want %q", got, err, want)
		}
	}
	return r, exchange
}

// An MQTT client must not get a DISCONNECT before its CONNACK.
func TestWelcomeOutlastsACloseDuringTheLogin(t *testing.T) {
	_, exchange := dialByLines(t, make(chan int, 1))
	exchange("expired\n", "welcome\ntoken_expired\n")
}

func TestAnswersOutlastAnInterruptedWrite(t *testing.T) {
	r, s, exchange := loginByLines(t, make(chan int, 1))
	exchange("credit\n", "credit\n")
	wait.Until(t, "the writer has ended", func() bool { return r.writers() == 0 })
	locked := func(f func()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		f()
	}
	locked(func() { s.writer.writing = true }) // the test is the writer
	host{s, s.out.(*packetConn)}.Reply([]byte("first\n"))
	s.deliverCode(&wire.Forward{From: "ann", Instance: 1, Counter: 1, Payload: []byte("letter")}, nil, nil)
	var c *chunk
	locked(func() { c, _ = s.out.takeLocked() })
	host{s, s.out.(*packetConn)}.Reply([]byte("second\n"))
	s.Close(wire.Replaced, "")
	s.writer.written(c, 0, os.ErrDeadlineExceeded)
	s.finish()
	exchange("", "first\nsecond\nreplaced\n")
}

// TestOutbounds: outbound messages have the lease, the receipts and the fence of all messages.
func TestOutbounds(t *testing.T) {
	unwritten := make(chan int, 1)
	r, s, exchange := loginByLines(t, unwritten)
	var got receipts
	deliver := func(counter, ref uint64) wire.Code {
		m := &wire.Forward{From: "ann", Instance: 1, Counter: counter, Ref: ref, Ack: wire.AckOwner, Payload: fmt.Append(nil, counter)}
		return s.deliverCode(m, &got, nil)
	}
	for i := range uint64(3) {
		deliver(i+1, i+1)
	}
	exchange("more\n", "more\n1\n")
	got.wait(t, 1, wire.Delivered)
	if code := deliver(1, 9); code != wire.Delivered {
		t.Errorf("a repeat is answered with %v", code)
	}

	wait.Until(t, "the writer waits", func() bool { return r.writers() == 0 })
	r.node.mayNot.Store(true)
	exchange("no lease\n", "no lease\n")
	wait.Until(t, "the letter waits for the lease", r.parked.Load)
	if code := got.of(2); code != wire.None {
		t.Errorf("without a lease the outcome is %v", code)
	}
	r.node.mayNot.Store(false)
	r.Wake()
	exchange("", "2\n")
	got.wait(t, 2, wire.Delivered)

	s.Close(wire.Replaced, "")
	<-s.Fenced()
	if code, left := got.of(3), <-unwritten; code != wire.NotOwner || left != 1 {
		t.Errorf("at the fence the outcome is %v, and %d letters are returned", code, left)
	}
	exchange("", "replaced\n")
}

func (*lines) Claimed(func(string) wire.ClientID) wire.ClientID { return wire.ClientID{} }
func (*lines) Terms() *transport.Terms                          { return nil }
func (*lines) OwnTopics() []string                              { return nil }
func (*lines) HidesRefusal(wire.AckMode) bool                   { return false }
