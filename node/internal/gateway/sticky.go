package gateway

import (
	"net"
	"net/http"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
)

// A proxy that chooses the node by the client's address leads a moving client back to the node that drains. That node
// refuses the login, but to the proxy the request has succeeded, so the client could not move before the node stops.
// Such a proxy does try its next node if a connection ends without a response. So for each client that has come back, the
// node closes one WebSocket handshake from its address unanswered. Others may share that address, or know only this
// node, so all further handshakes get a kick with addresses. MQTT clients never come back in this way.

const (
	stickyTime      = 10 * time.Second // for which an address counts as led back
	stickyAddresses = 4096
)

// stickyClients has the addresses from which a moving client has come back.
type stickyClients struct {
	mu     sync.Mutex
	byHost recent.Map[string, closesDue]
}

// closesDue counts the handshakes of an address that are still to be closed.
type closesDue struct {
	count int
	until time.Duration
}

// add changes the count of an address. It returns false if that would fall below zero.
func (c *stickyClients) add(remote string, n int, now time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	due, _ := c.byHost.Get(hostOf(remote))
	if now > due.until {
		due.count = 0
	}
	if due.count += n; due.count < 0 {
		return false
	}
	if n > 0 {
		due.until = now + stickyTime
	}
	c.byHost.Put(hostOf(remote), due)
	return true
}

func hostOf(remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return host
	}
	return remote
}

// sendsToNextNode reports whether it has closed the connection of a WebSocket handshake.
func (g *Gateway) sendsToNextNode(w http.ResponseWriter, r *http.Request) bool {
	if wire.Code(g.refusing.Load()) != wire.Draining || !g.sticky.add(r.RemoteAddr, -1, g.now()) {
		return false
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return false
	}
	_ = conn.Close()
	g.refuseConnection(r.RemoteAddr, wire.Draining, "closed without a response, so that a proxy tries another node")
	return true
}
