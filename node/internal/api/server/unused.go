package server

import (
	"net"
	"net/http"
	"sync"
)

// closeUnusedAtShutdown makes Shutdown close the connections that have not sent a request. Browsers and
// connection pools open some in advance, and Shutdown would wait five seconds for them.
func closeUnusedAtShutdown(srv *http.Server) {
	var mu sync.Mutex
	unused := map[net.Conn]struct{}{} // nil after Shutdown
	srv.ConnState = func(c net.Conn, state http.ConnState) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case state != http.StateNew:
			delete(unused, c)
		case unused == nil:
			_ = c.Close() // no data went through it
		default:
			unused[c] = struct{}{}
		}
	}
	srv.RegisterOnShutdown(func() {
		mu.Lock()
		all := unused
		unused = nil
		mu.Unlock()
		for c := range all {
			_ = c.Close() // its client gets no answer either way
		}
	})
}
