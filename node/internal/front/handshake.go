package front

import (
	"fmt"
	"net"
	"sync/atomic"

	"imroute/node/internal/front/gate"
)

var errShed = fmt.Errorf("the node sheds load: %w", net.ErrClosed)

// handshakeTurns makes a TLS handshake compute only in turns of the gate. A turn lasts from the end of
// one read to the next read or write, so a slow client holds none. A nil value does nothing.
type handshakeTurns struct {
	gate *gate.Gate
	turn atomic.Pointer[gate.Turn]
}

// begin follows a read from k. The first turn, which is the costly one, follows the ClientHello.
func (h *handshakeTurns) begin(k *socket, stage gate.Stage) error {
	if h == nil {
		return nil
	}
	turn := h.gate.Enter(stage, k, hungUp)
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
