package gateway

import (
	"crypto/tls"
	"net"
	"time"

	"imroute/node/internal/transport"
)

// These helpers make connections without a listener, and reach their parts.

const announced = transport.Announced

var longAgo = time.Unix(1, 0)

func newTCPConn(raw net.Conn, conf *tls.Config) conn {
	return streamConn(new(Config).fronts()[0], raw, transport.Encryption{Config: conf})
}

func newWSConn(ws *transport.WebSocket) conn { return webSocketConn(new(Config).fronts()[1], ws) }

func (c *conn) setWriteDeadline(t time.Time) { c.SetWriteDeadline(t) }

// buffered returns how many received bytes a binary connection holds.
func (c *conn) buffered() int { return c.Codec.(*transport.Binary).Buffered() }
