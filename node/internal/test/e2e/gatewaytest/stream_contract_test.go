package gatewaytest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"imroute/node"
	"imroute/node/hold"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// allRoutes has every way that a stream can take.
func (s *site) allRoutes() []route {
	near, beside, far := s.guestAt(s.nodes[1]), s.guestAt(s.nodes[1]), s.guestAt(s.nodes[0])
	return []route{
		{"same-node", s.nodes[1], s.nodes[1]},
		{"node-to-node", s.nodes[0], s.nodes[1]},
		{"guest-to-its-node", near, s.nodes[1]},
		{"guest-to-other-node", far, s.nodes[1]},
		{"node-to-its-guest", s.nodes[1], near},
		{"node-to-other-guest", s.nodes[0], near},
		{"same-guest", near, near},
		{"guests-of-one-node", beside, near},
		{"guests-of-two-nodes", far, near},
	}
}

// siteOnSockets is for comparisons with TCP.
func siteOnSockets(t *testing.T) *site {
	c := testcluster.Start(t, 2, func(cfg *node.Config) {
		timings := cfg.Timings
		admitGuests(cfg)
		cfg.Timings = timings
	})
	return &site{c, c.Nodes}
}

// connect returns the caller's and the server's end of a new connection.
type connect func() (caller, server net.Conn, err error)

// connectOver serves an id with a Listener, so its connections also show what that does to a stream.
func (s *site) connectOver(r route) connect {
	l := hold.NewListener(r.name)
	s.hold(r.holder, r.name, node.Handler{Stream: l.Serve})
	return connectWith(l, func() (net.Conn, error) { return r.caller.Dial(context.Background(), r.name) })
}

func connectOverTCP(t *testing.T) connect {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return connectWith(l, func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) })
}

func connectWith(l net.Listener, dial func() (net.Conn, error)) connect {
	return func() (caller, server net.Conn, err error) {
		if caller, err = dial(); err == nil {
			server, err = l.Accept()
		}
		return caller, server, err
	}
}

// A promise holds between two ends, whichever of them is the caller.
type promise struct {
	name  string
	check func(a, b net.Conn) error
}

// socketPromises hold for TCP too.
var socketPromises = []promise{
	{"both ends write before they read", func(a, b net.Conn) error {
		greeting := string(bytes.Repeat([]byte("hello, "), 5000)[:32<<10])
		return inOrder(writes(a, greeting), writes(b, greeting), reads(a, greeting), reads(b, greeting))
	}},
	{"a half-close leaves the other direction open", func(a, b net.Conn) error {
		return inOrder(writes(a, "question"), closesWrite(a), readsToEnd(b, "question"), fails(writes(a, "more"), nil),
			writes(b, "answer"), b.Close, readsToEnd(a, "answer"), readsToEnd(a, ""))
	}},
	{"what was written outlasts Close", func(a, b net.Conn) error {
		return inOrder(writes(a, "last words"), a.Close, readsToEnd(b, "last words"))
	}},
	{"a deadline can be lifted", func(a, b net.Conn) error {
		return inOrder(writes(b, "early"), deadline(a, -time.Second), fails(reads(a, "early"), os.ErrDeadlineExceeded),
			fails(writes(a, "never"), os.ErrDeadlineExceeded), deadline(a, patience), reads(a, "early"),
			writes(a, "later"), reads(b, "later"))
	}},
	{"a write that times out reports what will arrive", func(a, b net.Conn) error {
		written, err := fill(a)
		return errors.Join(err, inOrder(deadline(a, patience), closesWrite(a), readsToEnd(b, string(make([]byte, written)))))
	}},
	{"a closed end fails with net.ErrClosed", func(a, b net.Conn) error {
		return inOrder(closesWrite(b), readsToEnd(a, ""), a.Close, fails(reads(a, "x"), net.ErrClosed),
			fails(writes(a, "x"), net.ErrClosed), fails(closesWrite(a), net.ErrClosed), fails(deadline(a, 0), net.ErrClosed))
	}},
	{"Close ends a Read", func(a, _ net.Conn) error {
		time.AfterFunc(10*time.Millisecond, func() { _ = a.Close() })
		return fails(reads(a, "x"), net.ErrClosed)()
	}},
	{"Close with unread data stops the writer", func(a, b net.Conn) error {
		_, err := fill(a)
		return errors.Join(err, inOrder(deadline(a, patience), b.Close, fails(floods(a), nil)))
	}},
	{"Close stops a writer that does not read", func(a, b net.Conn) error {
		_, err := fill(b)
		return errors.Join(err, inOrder(b.Close, fails(floods(a), nil)))
	}},
	{"a cut is no end", func(a, b net.Conn) error {
		return inOrder(writes(a, "half"), reads(b, "half"), aborts(a), fails(readsToEnd(b, ""), nil), fails(floods(b), nil))
	}},
	{"both ends agree on their addresses", func(a, b net.Conn) error {
		_, isTCP := a.RemoteAddr().(*net.TCPAddr)
		remote, err := netip.ParseAddrPort(a.RemoteAddr().String())
		if err != nil || !isTCP || remote.Port() == 0 || remote.String() != b.LocalAddr().String() || remote.String() == a.LocalAddr().String() {
			return fmt.Errorf("%v to %v, and %v to %v: %v", a.LocalAddr(), a.RemoteAddr(), b.LocalAddr(), b.RemoteAddr(), err)
		}
		return nil
	}},
}

// streamPromises name the errors that TCP leaves to the operating system, and go beyond it.
var streamPromises = []promise{
	{"a cut is ErrCut at both ends", func(a, b net.Conn) error {
		return inOrder(aborts(a), fails(reads(b, "x"), node.ErrCut), fails(floods(b), node.ErrCut),
			fails(reads(a, "x"), node.ErrCut), fails(writes(a, "x"), node.ErrCut))
	}},
	{"a cut reaches an end that does not read", func(a, b net.Conn) error {
		_, err := fill(a)
		return errors.Join(err, inOrder(aborts(a), ends(b), fails(floods(b), node.ErrCut)))
	}},
	{"a cut follows a half-close", func(a, b net.Conn) error {
		return inOrder(closesWrite(a), readsToEnd(b, ""), aborts(a), ends(b), fails(floods(b), node.ErrCut))
	}},
	{"Close with unread data loses nothing that was written", func(a, b net.Conn) error {
		return inOrder(writes(b, "unread"), writes(a, "answer"), a.Close, fails(floods(b), io.ErrClosedPipe), readsToEnd(b, "answer"))
	}},
	{"Abort after Close changes nothing", func(a, b net.Conn) error {
		return inOrder(writes(a, "whole"), a.Close, aborts(a), readsToEnd(b, "whole"))
	}},
	{"Close during a Write is a cut", func(a, b net.Conn) error {
		written := make(chan error)
		go func() { written <- writes(a, string(make([]byte, 16<<20)))() }()
		return inOrder(reads(b, "\x00"), a.Close, fails(func() error { return <-written }, net.ErrClosed), fails(readsToEnd(b, ""), node.ErrCut))
	}},
	{"an address looks neither local nor private", func(a, _ net.Conn) error {
		if ip := a.RemoteAddr().(*net.TCPAddr).IP; ip.IsLoopback() || ip.IsPrivate() || ip.IsUnspecified() {
			return fmt.Errorf("it is %v", ip)
		}
		return nil
	}},
}

// checkPromises tries each promise in both directions.
func checkPromises(t *testing.T, path string, open connect, promises []promise) {
	seen := map[string]bool{}
	var checks sync.WaitGroup
	defer checks.Wait()
	for _, p := range promises {
		for _, first := range []string{"caller", "server"} {
			a, b, err := open()
			if err != nil {
				t.Errorf("%s: %v", path, err)
				return
			}
			if from := b.RemoteAddr().String(); seen[from] && path != "tcp" { // which may use a port again
				t.Errorf("%s: two streams come from %s", path, from)
			} else {
				seen[from] = true
			}
			if first == "server" {
				a, b = b, a
			}
			checks.Go(func() {
				defer a.Close()
				defer b.Close()
				if err := inOrder(deadline(a, patience), deadline(b, patience), func() error { return p.check(a, b) }); err != nil {
					t.Errorf("%s, %s first: %s: %v", path, first, p.name, err)
				}
			})
		}
	}
}

func TestTCPKeepsTheSocketPromises(t *testing.T) {
	checkPromises(t, "tcp", connectOverTCP(t), socketPromises)
}

func TestStreamsBehaveAlikeOnEveryPath(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.allRoutes() {
			checkPromises(t, r.name, s.connectOver(r), append(socketPromises, streamPromises...))
		}
	})
}

// nettest.TestConn has subtests, which virtual time does not allow.
func TestStreamsAreConns(t *testing.T) {
	tier.CI(t, "runs in real time")
	s := siteOnSockets(t)
	paths := map[string]connect{"tcp": connectOverTCP(t)}
	for _, r := range s.allRoutes() {
		paths[r.name] = s.connectOver(r)
	}
	for path, open := range paths {
		t.Run(path, func(t *testing.T) {
			checkPromises(t, path, open, socketPromises)
			nettest.TestConn(t, func() (a, b net.Conn, stop func(), err error) {
				a, b, err = open()
				return a, b, func() { _, _ = a.Close(), b.Close() }, err
			})
		})
	}
}

func TestClosedListenerCutsItsStreams(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		l := hold.NewListener("closed")
		s.Must(l.Close())
		s.hold(s.nodes[1], "closed", node.Handler{Stream: l.Serve})
		s.Must(fails(readsToEnd(s.dial(s.nodes[0], "closed"), ""), node.ErrCut)())
	})
}

// patience ends a step that hangs.
const patience = 30 * time.Second

// A step of a promise returns what has gone wrong.
type step = func() error

func inOrder(steps ...step) error {
	for i, next := range steps {
		if err := next(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// fails expects an error. Without want, any will do that is neither the end of the data nor a time-out.
func fails(s step, want error) step {
	return func() error {
		err := s()
		if want != nil && errors.Is(err, want) || want == nil && err != nil && err != io.EOF && !errors.Is(err, os.ErrDeadlineExceeded) {
			return nil
		}
		return fmt.Errorf("the error is %v, want %v", err, want)
	}
}

func writes(c net.Conn, text string) step {
	return func() error {
		_, err := io.WriteString(c, text)
		return err
	}
}

func floods(c net.Conn) step {
	return func() (err error) {
		for piece := make([]byte, 8<<10); err == nil; time.Sleep(time.Millisecond) {
			_, err = c.Write(piece)
		}
		return err
	}
}

// fill writes zeros until the connection takes no more.
func fill(c net.Conn) (written int, err error) {
	err = fails(func() (err error) {
		for piece, n := make([]byte, 100<<10), 0; err == nil; written += n {
			_ = c.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)) // Write reports a closed connection
			n, err = c.Write(piece)
		}
		return err
	}, os.ErrDeadlineExceeded)()
	return written, err
}

func reads(c net.Conn, want string) step {
	return func() error {
		got := make([]byte, len(want))
		_, err := io.ReadFull(c, got)
		return compareRead(got, err, want)
	}
}

func readsToEnd(c net.Conn, want string) step {
	return func() error {
		got, err := io.ReadAll(c)
		return compareRead(got, err, want)
	}
}

func compareRead(got []byte, err error, want string) error {
	if err == nil && string(got) != want {
		return fmt.Errorf("read %.40q (%d bytes), want %.40q (%d)", got, len(got), want, len(want))
	}
	return err
}

func closesWrite(c net.Conn) step { return c.(netconn.HalfCloser).CloseWrite }

func deadline(c net.Conn, after time.Duration) step {
	return func() error { return c.SetDeadline(time.Now().Add(after)) }
}

func aborts(c net.Conn) step {
	return func() error {
		if tcp, ok := c.(*net.TCPConn); ok {
			return errors.Join(tcp.SetLinger(0), tcp.Close())
		}
		netconn.Abort(c)
		return nil
	}
}

func ends(c net.Conn) step {
	return func() error {
		select {
		case <-c.(netconn.Stream).Ended().Done():
			return nil
		case <-time.After(patience):
			return errors.New("the stream is still open")
		}
	}
}
