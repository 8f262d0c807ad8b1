package guest

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/hold"
	"imroute/node/internal/base/netconn"
)

// spliced joins the caller's stream with there, the stream to the holder. If the holder cannot be
// reached, the caller gets NotOwner and looks the id up again.
func (v *guestConn) spliced(there net.Conn, err error) (func(net.Conn), error) {
	if err != nil {
		return nil, wire.ErrorOf(err, wire.NotOwner)
	}
	return func(here net.Conn) {
		a, b := here.(netconn.Stream), there.(netconn.Stream)
		v.host.Program().TrackForGuest(a.Ended())
		v.host.Program().TrackForGuest(b.Ended())
		splice(a, b)
	}, nil
}

// splice joins two streams, so that each end sees what the other one does. It returns when either end has closed, even if
// the other one never does.
func splice(a, b netconn.Stream) {
	defer passCut(a, b)()
	defer passCut(b, a)()
	var both sync.WaitGroup
	both.Go(func() { forward(a, b) })
	forward(b, a)
	both.Wait()
	_, _ = a.Close(), b.Close()
}

// passCut cuts to when from is cut. Both calls of forward may be waiting for to at that moment.
func passCut(to, from netconn.Stream) (stop func() bool) {
	return context.AfterFunc(from.Ended(), func() {
		if wasCut(from) {
			to.Abort()
		}
	})
}

func wasCut(s netconn.Stream) bool { return context.Cause(s.Ended()) != context.Canceled }

// forwardBuffer is small because a node may relay 10,000 streams for each guest, and most of them wait.
const forwardBuffer = 8 << 10

// forward copies one direction. It is the only writer of to.
func forward(to, from netconn.Stream) {
	_, err := io.CopyBuffer(to, from, make([]byte, forwardBuffer))
	switch {
	case err == nil:
		_ = to.CloseWrite() // if to is cut, the other direction notices that
		if <-from.Ended().Done(); wasCut(from) {
			to.Abort()
		} else {
			_ = to.Close()
		}
	case errors.Is(err, hold.ErrCut):
		to.Abort()
		from.Abort()
	default:
		// The reader has closed its stream, so the writer's calls must fail. The other direction closes from once it has
		// forwarded the reader's last bytes.
		_ = from.CloseRead()
	}
}
