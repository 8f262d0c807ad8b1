package guest

import (
	"context"
	"io"
	"net"

	"github.com/fxamacker/cbor/v2"

	"imroute/node/internal/base/netconn"
	"imroute/node/internal/routing/registry"
	"imroute/node/textfile"
)

// hostRegistry reads the routing table of the guest's present host.
type hostRegistry struct{ g *Guest }

func (r hostRegistry) Page(ctx context.Context, q registry.Query) (page registry.Page, err error) {
	err = r.g.ask(ctx, request{List: &q}, &page)
	return page, err
}

// Follow ends when the guest begins to leave that host, which waits for the streams that it carries.
func (r hostRegistry) Follow(ctx context.Context, prefix string, emit func(registry.Update) error) error {
	host, err := r.g.await(ctx)
	if err != nil {
		return err
	}
	conn, err := host.open(ctx, request{Follow: &prefix}, true)
	if err != nil {
		return err
	}
	defer netconn.Abort(conn)
	go func() {
		select {
		case <-ctx.Done():
		case <-host.leaving:
		case <-conn.(netconn.Stream).Ended().Done():
		}
		netconn.Abort(conn)
	}()
	stream := textfile.NewItemReader(conn, maxReply)
	for updates := cbor.NewDecoder(stream); ; {
		stream.Next()
		var u registry.Update
		if err := updates.Decode(&u); err != nil {
			return err
		}
		if err := emit(u); err != nil {
			return err
		}
	}
}

// sendUpdates serves Follow until the guest ends the stream. A guest that does not read blocks only this goroutine,
// and later gets the whole list in place of the changes that it has missed.
func (v *guestConn) sendUpdates(c net.Conn, prefix string) {
	ctx, cancel := context.WithCancel(v.conn.Context())
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, c)
	}()
	updates := cbor.NewEncoder(c)
	_ = v.host.Program().Registry().Follow(ctx, prefix, func(u registry.Update) error { return updates.Encode(u) }) // the guest asks again
	netconn.Abort(c)
	<-ctx.Done()
}
