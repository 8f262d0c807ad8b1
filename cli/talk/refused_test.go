package talk

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
)

// listenWith calls f for each connection. f must close the connection.
func listenWith(t *testing.T, f func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go f(c)
		}
	}()
	t.Cleanup(func() { _ = l.Close(); <-done })
	return l.Addr().String()
}

// TestWhatAnswersALogin: the error distinguishes a wrong address from a node that refuses
// logins.
func TestWhatAnswersALogin(t *testing.T) {
	api := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(api.Close)
	admin := strings.TrimPrefix(api.URL, "http://")
	// An HTTP server answers a login only if the frame's random bytes include the end of a line.
	web := func(answersLogin bool) string {
		return listenWith(t, func(c net.Conn) {
			defer c.Close()
			first := make([]byte, 4096)
			_, _ = c.Read(first) // without bytes, it counts as a login
			if !answersLogin && !strings.HasPrefix(string(first), "GET ") {
				_, _ = io.Copy(io.Discard, c) // until the client disconnects
				return
			}
			_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n")
		})
	}
	mute := listenWith(t, func(c net.Conn) { _ = c.Close() })
	silent := listenWith(t, func(c net.Conn) {
		_, _ = c.Read(make([]byte, 1))
		<-t.Context().Done()
		_ = c.Close()
	})
	kicks := func(k wire.Frame) string {
		return listenWith(t, func(c net.Conn) {
			defer c.Close()
			var f wire.Frame
			r := wire.NewFrameReader(c, 0)
			_ = r.Next(&f) // any frame
			k.Type = wire.TypeKick
			_, _ = c.Write(wire.AppendFrame(nil, &k))
			_ = r.Next(&f) // until the client disconnects
		})
	}
	busy := kicks(wire.Frame{Code: wire.Busy, Text: "the operator's login webhook fails"})
	for _, c := range []struct {
		name, addr string
		timeout    string
		exit       int
		want       []string
		under      time.Duration
	}{
		{"admin", admin, "3m", kit.ExitError, []string{admin, "node list"}, time.Minute},
		{"web-waits", web(false), "3m", kit.ExitError, []string{"HTTP", "node list"}, time.Minute},
		{"web-answers", web(true), "3m", kit.ExitError, []string{"does not speak the client protocol", "node list"}, time.Minute},
		{"ws-admin", "ws://" + admin, "3m", kit.ExitError, []string{"answered 404", "is this the WebSocket address of a node?"}, time.Minute},
		{"tls-admin", "tls://" + admin, "3m", kit.ExitError, []string{"does not speak TLS"}, time.Minute},
		{"ws-tcp", "ws://" + busy, "3m", kit.ExitError, []string{"does not speak WebSocket"}, time.Minute},
		{"one-of-two", admin + "," + mute, "4s", kit.ExitError, []string{admin}, 0},
		{"mute", mute, "4s", kit.ExitError, []string{mute + " accepts connections and closes them without an answer", "tls://"}, 0},
		{"silent", silent, "4s", kit.ExitNoQuorum, []string{"unavailable: cannot log in", "cluster health"}, 0},
		{"webhook", busy, "4s", kit.ExitError, []string{"busy: the operator's login webhook fails", "cluster health"}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			begun := time.Now()
			exit, out, errs := newWorld(t).Run("client", "send", "--to", "bob", "--addr", c.addr, "--timeout", c.timeout, "hi")
			if exit != c.exit {
				t.Errorf("exit %d, want %d: %s", exit, c.exit, out+errs)
			}
			for _, w := range c.want {
				if !strings.Contains(errs, w) {
					t.Errorf("no %q in: %s", w, errs)
				}
			}
			if took := time.Since(begun); c.under != 0 && took > c.under {
				t.Errorf("it took %v to find out", took)
			}
		})
	}
}
