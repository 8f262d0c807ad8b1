package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"imroute/testdata/kit/wait"
)

// deciding is a session that only decides whether a write goes on.
type deciding struct {
	Session
	mayGoOn func(stalled time.Duration) bool
}

func (r deciding) MayGoOn(stalled time.Duration) bool { return r.mayGoOn(stalled) }

func connected(t *testing.T, mayGoOn func(time.Duration) bool) (s *Stream, client net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if client, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	raw, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	s = NewStream(raw, nil)
	t.Cleanup(s.Close)
	s.raw.session = deciding{mayGoOn: mayGoOn}
	s.Trust()
	return s, client
}

func TestKernelHoldsLittleAndShowsProgress(t *testing.T) {
	var s *Stream
	s, client := connected(t, func(stalled time.Duration) bool {
		s.SetWriteDeadline(time.Now().Add(20 * time.Millisecond))
		return stalled < 200*time.Millisecond
	})
	n, err := s.raw.Write(make([]byte, 16<<20))
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("%d bytes to a client that reads nothing: %v", n, err)
	}
	if taken, waiting := s.Progress(); int(taken)+waiting != n || waiting == 0 || waiting > 4*mostUnsent {
		t.Errorf("of %d bytes, %d are taken and %d wait", n, taken, waiting)
	}
	if _, err := io.CopyN(io.Discard, client, int64(n)); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the last acknowledgement", func() bool {
		taken, waiting := s.Progress()
		return int(taken) == n && waiting == 0
	})
}

// No deadline is set here, as none may have fired yet after a pause of the process.
func TestWriteAsksAfterEachWait(t *testing.T) {
	asked := 0
	s, client := connected(t, func(time.Duration) bool { asked++; return asked < 4 })
	read := make(chan int64)
	go func() {
		n, _ := io.Copy(io.Discard, client)
		read <- n
	}()
	n, err := s.raw.Write(make([]byte, 64<<20))
	s.Close()
	if got := <-read; !errors.Is(err, os.ErrDeadlineExceeded) || asked != 4 || got != int64(n) {
		t.Errorf("wrote %d bytes and asked %d times, %d bytes came: %v", n, asked, got, err)
	}
}
