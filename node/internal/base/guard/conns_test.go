package guard

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"testing"
)

type at string

func (at) Network() string  { return "tcp" }
func (a at) String() string { return string(a) }

// TestNewcomersGetPlaces: strangers give way, the oldest first. Trusted connections never do.
func TestNewcomersGetPlaces(t *testing.T) {
	c := NewConns(4, 2)
	closed := map[string]bool{}
	enter := func(name, addr string) (*Place, bool) {
		return c.Enter(at(addr), func() { closed[name] = true })
	}
	gone := func(names ...string) {
		t.Helper()
		for _, name := range names {
			if !closed[name] {
				t.Errorf("%s stays", name)
			}
			delete(closed, name)
		}
		if len(closed) > 0 {
			t.Errorf("%v are closed", closed)
		}
	}
	a, _ := enter("a", "10.0.0.1:1")
	a.Trust(true)
	b, _ := enter("b", "10.0.0.1:2")
	_, _ = enter("c", "10.0.0.1:3")
	gone()
	_, _ = enter("d", "10.0.0.1:4")
	gone("b") // the oldest stranger of that address
	_, _ = enter("e", "[2001:db8::1]:1")
	gone()
	f, _ := enter("f", "[2001:db8::2]:1")
	gone("c") // all places are taken
	_, _ = enter("g", "[2001:db8::3]:1")
	gone("e") // one customer has the whole /64
	b.Leave() // it is gone already
	a.Leave()
	h, _ := enter("h", "10.0.0.2:1")
	gone()
	for _, p := range []*Place{f, h} {
		p.Trust(true)
	}
	i, _ := enter("i", "10.0.0.2:2")
	gone("d")
	i.Trust(true)
	j, _ := enter("j", "10.0.0.2:3")
	gone("g")
	j.Trust(true)
	if _, ok := enter("k", "10.0.0.2:4"); ok || c.Trusted() != 4 {
		t.Errorf("a fifth connection entered among %d trusted ones", c.Trusted())
	}
	gone("k")
}

// brokenListener fails a few times, as without free file descriptors. Then it works until Close.
type brokenListener struct {
	net.Listener
	fails atomic.Int64
}

func (l *brokenListener) Accept() (net.Conn, error) {
	if l.fails.Add(-1) >= 0 {
		return nil, &net.OpError{Op: "accept", Err: os.NewSyscallError("accept4", errors.New("too many open files"))}
	}
	return l.Listener.Accept()
}

// TestAcceptErrors: only closing ends a listener.
func TestAcceptErrors(t *testing.T) {
	under, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	broken := &brokenListener{Listener: under}
	broken.fails.Store(4)
	l := &Listener{Listener: broken, Conns: NewConns(2, 2), Log: NewLog(slog.New(slog.DiscardHandler))}
	stranger, accepted := false, make(chan struct{})
	l.Conns.Enter(at("10.0.0.1:1"), func() {
		<-accepted // a slow stranger must not hold up Accept
		stranger = true
	})
	go func() {
		if c, err := net.Dial("tcp", under.Addr().String()); err == nil {
			_ = c.Close()
		}
	}()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	close(accepted)
	l.dismissals.Wait()
	if !stranger {
		t.Error("a stranger keeps the descriptor that a newcomer needs")
	}
	_ = c.Close()
	if l.Conns.open != 0 {
		t.Error("a closed connection keeps its place")
	}
	_ = under.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed: %v", err)
	}
}
