package transport

import (
	"fmt"
	"net"
	"sync/atomic"

	"imroute/node/internal/base/netconn"
	"imroute/node/internal/transport/overload"
)

var errShed = fmt.Errorf("the node sheds load: %w", net.ErrClosed)

// handshakeTurns makes a TLS handshake compute only in turns of the gate. A turn lasts from the end of
// one read to the next read or write, so a slow client holds none. A nil value does nothing.
type handshakeTurns struct {
	gate  *overload.Gate
	turn  atomic.Pointer[overload.Turn]
	count int // of turns; owned by the handshake
}

// priorityTurns is how many turns of a handshake go before new clients. One that arrives in more pieces
// queues with them.
const priorityTurns = 8

// begin follows a read from k. The first turn, which is the costly one, follows the ClientHello.
func (h *handshakeTurns) begin(k *socket) error {
	if h == nil {
		return nil
	}
	var gone func(net.Conn) bool
	if h.count++; h.count == 1 {
		gone = netconn.HungUp // later, a client may have sent messages before it left
	}
	stage := overload.Continuing
	if h.count == 1 || h.count > priorityTurns {
		stage = overload.Beginning
	}
	turn := h.gate.Enter(stage, k, gone)
	if turn == nil {
		return errShed
	}
	h.turn.Store(turn)
	return nil
}

func (h *handshakeTurns) end() {
	if h != nil {
		h.turn.Swap(nil).End()
	}
}

// handshake completes the handshake, unless that is done.
func (c *secure) handshake() error {
	err := c.Handshake()
	if c.below.turns.Load() != nil {
		c.below.turns.Swap(nil).end()
	}
	return err
}
