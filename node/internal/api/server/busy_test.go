package server

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// TestBusyBackEnd: one address opens more connections than there are places, and only then sends
// its requests. Each gets an answer. While places are free, each is served.
func TestBusyBackEnd(t *testing.T) {
	const places = 40
	for _, count := range []int{places, 3 * places} {
		s := start(t, &stub{}, func(c *config) { c.MaxConns, c.HeaderTimeout = places, patience })
		var pool []net.Conn
		for range count {
			c, err := net.Dial("tcp", s.Addr())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(patience))
			pool = append(pool, c)
		}
		for i, c := range pool {
			_, _ = io.WriteString(c, "GET /v1/nodes HTTP/1.1\r\nHost: localhost\r\n\r\n") // the answer may be there already
			res, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatalf("connection %d of %d: %v", i, count, err)
			}
			_ = res.Body.Close()
			if res.StatusCode == http.StatusServiceUnavailable && count <= places {
				t.Errorf("connection %d of %d: %+v", i, count, res)
			}
		}
	}
}
