package node

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/program"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/transport/handover"
	"imroute/node/internal/wiring"
	"imroute/raftfsm"
)

// programHost implements wiring.NodeOrGuest for the program around the node, and program.GuestHost for the others. Users must
// not see its methods on a Node.
type programHost struct{ *Node }

func (n programHost) Program() program.Program { return n.program }
func (n programHost) CloseAll()                { n.gateway.ClosePrograms() }
func (n programHost) LeaseLeft() time.Duration { return n.sessions.LeaseLeft() }
func (n programHost) NoteGuests() error        { return n.own.NoteGuests() }
func (n programHost) Paced() bool              { return n.member.Draining() && !n.moves.Closing() }

func (n programHost) Leaving() bool {
	return n.member.Draining() || n.member.Leaving() || n.moves.Closing()
}

func (n programHost) Guests() *atomic.Int32 { return &n.guests }

func (n programHost) Others() (mesh []string) {
	for _, other := range n.fsm.Nodes() {
		if other.ID != n.id && other.State == raftfsm.Up {
			mesh = append(mesh, other.Addrs.Mesh)
		}
	}
	return mesh
}

// LeaseMayReturn is true because the end of an incarnation closes its sessions.
func (programHost) LeaseMayReturn() bool { return true }

func (n programHost) Connect(ctx context.Context, ended func(wire.Code)) (net.Conn, error) {
	return n.gateway.ConnectSlot(ctx, ended)
}

func (n programHost) TakeSlots(conn net.Conn, owner program.Guest, lost func(uint32, wire.Code)) {
	n.gateway.TakeSlots(conn, owner, lost)
}

func (n programHost) Locate(ctx context.Context, id wire.ClientID) (quorum.Location, error) {
	return n.quorum.Locate(ctx, id)
}

func (n programHost) State(ctx context.Context, call *handover.StateCall) (handover.StateResult, error) {
	return n.keep.State(ctx, call)
}

func (n programHost) OpenStream(ctx context.Context, to wire.NodeID, req []byte) (net.Conn, error) {
	return n.mesh.OpenStream(ctx, to, req)
}

// Other finds who holds an id here, if the program does not.
func (n programHost) Other(q wiring.Opening) (func(net.Conn), error) {
	if q.To.ID == "" {
		return n.tellMembers(q)
	}
	if l := n.own.Current(); l != nil {
		if s := l.Find(q.To, q.Epoch); s != nil {
			owner, isProgram := s.Program()
			if owner != nil {
				return owner.(program.Guest).Open(q)
			}
			if !isProgram { // otherwise the program is just getting or losing the id
				return nil, wire.Errorf(wire.Forbidden, "a client holds this id, and clients accept no streams")
			}
		}
	}
	return nil, wire.Errorf(wire.NotOwner, "the id has another holder")
}

func (n programHost) Start(ctx context.Context, id string) error {
	client := wire.ClientID{ID: id}
	switch _, why := n.starter.Start(ctx, client, "", nil); {
	case why == nil:
		return nil
	case why.Code == wire.Offline && n.router.Expects(client): // streams wait for a successor as long as messages do
		return wire.Errorf(wire.NotReady, "the id is changing hands")
	default:
		return why
	}
}

// declareWait limits each step of Declared. A node that misses it learns of the kind with its table.
const declareWait = 3 * time.Second

func (n programHost) Declared(ctx context.Context, prefix string, rebalance bool) {
	spreading, cancel := context.WithTimeout(ctx, declareWait)
	defer cancel()
	if n.quorum.Refresh(spreading) == nil {
		_ = n.api.Everywhere(spreading, n.fsm.Applied())
	}
	if rebalance {
		ctx, cancel := context.WithTimeout(ctx, declareWait)
		defer cancel()
		n.starter.Rebalance(ctx, prefix)
	}
}
