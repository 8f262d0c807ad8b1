package gatewaytest

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/simnet"
)

// outageHolder has an id with a connection and one without, at the second node or at a guest of that.
type outageHolder struct {
	id          string
	conn        *halfOpen
	held, plain *node.Held
}

func (s *site) outageHolders() (all []outageHolder) {
	for id, at := range map[string]hold.IDs{"in-node": s.nodes[1], "in-guest": s.guestAt(s.nodes[1])} {
		c := newHalfOpen()
		all = append(all, outageHolder{id, c, s.hold(at, id, c.handler()), s.hold(at, id+"-plain", node.Handler{})})
	}
	return all
}

// unplugOthers leaves the second node alone with its guests.
func (s *site) unplugOthers() (plug func()) {
	others := []int{s.Host(s.nodes[0].Name()), s.Host(s.nodes[2].Name())}
	for _, host := range others {
		s.Net.Unplug(host)
	}
	return func() {
		for _, host := range others {
			s.Net.Plug(host)
		}
	}
}

func TestConnectionOutlastsAShortLossOfTheMajority(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		holders := s.outageHolders()
		var busy []*halfOpen
		for _, at := range []hold.IDs{s.nodes[1], s.guestAt(s.nodes[1])} {
			c, id := newHalfOpen(), "busy-"+holders[len(busy)].id
			s.holdBlocked(at, id, c, node.Handler{Conn: newHalfOpen(), Message: c.write})
			s.beginSend(id, "waiting", wire.AckOwner)()
			busy = append(busy, c)
		}
		plug := s.unplugOthers()
		time.Sleep(5 * time.Second)
		for _, c := range busy {
			s.Must(c.Close())
		}
		time.Sleep(3 * time.Second)
		for i, h := range holders {
			s.expectWritten("without a lease", busy[i], "block")
			if h.plain.Context().Err() == nil {
				t.Errorf("%s: an id without a connection has outlasted the lease", h.id)
			}
		}
		plug()
		time.Sleep(20 * time.Second)
		for i, h := range holders {
			s.expectWritten("with the lease", busy[i], "block", "waiting")
			s.expect(h.id, s.beginRequest(s.Ctx, h.id, "again")(), wire.OK)
			s.expect(h.id+"-plain", s.beginRequest(s.Ctx, h.id+"-plain", "")(), wire.Offline)
			if h.held.Context().Err() != nil || h.conn.closes.Load() != 0 {
				t.Errorf("%s has lost its connection", h.id)
			}
		}
	})
}

func TestConnectionEndsAfterALongLossOfTheMajority(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		holders := s.outageHolders()
		defer s.unplugOthers()()
		time.Sleep(20 * time.Second)
		for _, h := range holders {
			if h.held.Context().Err() == nil || h.conn.closes.Load() != 1 {
				t.Errorf("%s still has its connection", h.id)
			}
		}
	})
}

func TestCutOffConnectionNeverResumesBesideItsSuccessor(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var former []*halfOpen
		ids := []string{"in-node", "in-guest"}
		for i, at := range []hold.IDs{s.nodes[1], s.guestAt(s.nodes[1])} {
			c := newHalfOpen()
			held, _ := s.holdBlocked(at, ids[i], c, node.Handler{Conn: newHalfOpen(), Message: c.write})
			s.beginSend(ids[i], "waiting", wire.AckOwner)()
			former = append(former, c)
			defer func() { <-held.Lost() }()
		}
		cut := s.Host(s.nodes[1].Name())
		for _, other := range []*node.Node{s.nodes[0], s.nodes[2]} {
			s.Net.Set(cut, s.Host(other.Name()), simnet.Path{Cut: true})
			s.Net.Set(s.Host(other.Name()), cut, simnet.Path{Cut: true})
		}
		next := []*halfOpen{s.takeWithin(10*time.Second, s.nodes[2], ids[0]), s.takeWithin(time.Second, s.nodes[2], ids[1])}
		for _, c := range former {
			s.Must(c.Close())
		}
		s.Net.SetAll(simnet.Path{})
		time.Sleep(10 * time.Second)
		for i, id := range ids {
			s.expect(id, s.beginRequest(s.Ctx, id, "later")(), wire.OK)
			s.expectWritten(id, former[i], "block")
			s.expectWritten(id, next[i], "later")
		}
	})
}
