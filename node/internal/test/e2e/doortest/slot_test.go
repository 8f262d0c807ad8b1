package doortest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// inSlot makes a door whose SDK clients are slots of a holder. No rule is about the holder. It is a server, so its
// slots have a grant for every group.
func inSlot[Result any](open func(*scene) Result) func(*scene) Result {
	return func(s *scene) Result {
		s.slots = true
		return open(s)
	}
}

// slotDialer returns a dialer for one client. Its connection leads to a slot.
func (s *scene) slotDialer() func(context.Context, string, string) (net.Conn, error) {
	id, hides := fmt.Sprint(cmp.Or(s.server, "holder"), "/", s.logins), s.hides
	issued, err := s.Admin.ServerToken(s.ctx(), s.id(id), time.Hour, auth.Lists{})
	s.check(err)
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		node, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		login := wire.Frame{
			Type: wire.TypeLogin, Tenant: s.tenant, Client: id, Token: issued.Token, Instance: wire.NewID(), Attempt: 1, Version: 1, Slots: 1,
		}
		_, _ = node.Write(wire.AppendFrame(nil, &login)) // the next read tells of an end
		ours, theirs := net.Pipe()
		var relays sync.WaitGroup
		relays.Go(func() { relay(node, ours, 0, 1, hides) })
		relays.Go(func() { relay(ours, node, 1, 0, false) })
		s.t.Cleanup(relays.Wait)
		return theirs, nil
	}
}

// relay forwards the frames of one slot under another number, up to its kick or the end of a connection.
func relay(to, from net.Conn, slot, as uint32, hidesSender bool) {
	defer to.Close()
	defer from.Close()
	in := wire.NewFrameReader(from, 0)
	defer in.Close()
	var f wire.Frame
	for in.Next(&f) == nil {
		if f.Slot != slot {
			continue
		}
		f.Slot = as
		if hidesSender && f.Type == wire.TypeLogin {
			f.HidesSender = 1
		}
		if _, err := to.Write(wire.AppendFrame(nil, &f)); err != nil || f.Type == wire.TypeKick {
			return
		}
	}
}
