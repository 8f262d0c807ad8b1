// Package quorum sends requests to the cluster's leader, on whichever node it runs: proposals, lease renewals and
// linearizable reads. It also proves that a leader still leads (Confirmer).
//
// Concurrent callers with the same query share one round, and so one answer. A caller never joins a round that is
// already running, because that round may report a state from before the call.
package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// ErrNotLeader means that the asked node does not lead, or no longer leads the term in question.
var ErrNotLeader = errors.New("not the leader")

// ProposeTimeout limits one attempt to propose. The next attempt looks the leader up again.
const ProposeTimeout = 3 * time.Second

// Config has the settings of a Client. Every field but Store is required.
type Config struct {
	Self  wire.NodeID
	Mesh  Mesh
	Raft  Raft
	Table Table

	ReadTimeout time.Duration // of one linearizable read, retries included

	// Store tells this node's Raft term, which can save the leader a round.
	Store interface{ Term() uint64 }
}

// Mesh calls other nodes and this one; *mesh.Mesh implements it.
type Mesh interface {
	Call(ctx context.Context, to wire.NodeID, kind wire.CallKind, req []byte) ([]byte, error)
}

// Raft names the leader, as far as this node knows. *store.Store implements it.
type Raft interface {
	Leader() (wire.NodeID, bool)
	// WaitLeadership returns as soon as the leadership differs from known.
	WaitLeadership(ctx context.Context, known raftgroup.Leadership) (raftgroup.Leadership, error)
}

// Table is this node's copy of the state machine; *raftfsm.FSM implements it.
type Table interface {
	WaitApplied(ctx context.Context, index uint64) error
}

// Client sends requests to the leader. Its methods are safe for concurrent use.
type Client struct {
	cfg   Config
	reads *rounds[wire.ClientID, Location]
	hint  atomic.Uint64 // the leader that the last "not leader" answer named; 0: none

	grantor atomic.Uint64 // the leader that has answered the last renewal; 0: none

	// strangers limits the linearizable reads that unknown keys cause. Anybody can send these.
	strangers *rate.Limiter
}

// New returns a client whose shared reads end with ctx. Wait returns when none runs any more.
func New(ctx context.Context, cfg Config) *Client {
	c := &Client{cfg: cfg, strangers: rate.NewLimiter(20, 32)}
	c.reads = newRounds(ctx, func(ctx context.Context, ids []wire.ClientID) ([]Location, error) {
		ctx, cancel := context.WithTimeout(ctx, cfg.ReadTimeout)
		defer cancel()
		return c.LocateAll(ctx, ids)
	})
	return c
}

// Wait returns when no shared read runs any more. The context given to New must have ended.
func (c *Client) Wait() { c.reads.wait() }

// Ask makes one call to any node and decodes its answer.
func (c *Client) Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, req, reply any) error {
	b, err := wire.Marshal(req)
	if err != nil {
		return err
	}
	if b, err = c.cfg.Mesh.Call(ctx, to, kind, b); err != nil {
		return err
	}
	return wire.UnmarshalLong(b, reply)
}

// Reply is an answer of the leader. Every such answer tells whether the asked node leads.
type Reply interface {
	Answer() (code wire.Code, leader wire.NodeID)
}

// TryLeader asks the leader once. The caller checks the answer's code. Only NotLeader is an error.
//
// The connection to a dead leader stays open. So the call also ends as soon as Raft here knows
// another leader. After an error the request may still have taken effect.
func (c *Client) TryLeader(ctx context.Context, kind wire.CallKind, req any, reply Reply) error {
	known, ok := c.cfg.Raft.Leader()
	to := known
	hint := wire.NodeID(c.hint.Swap(0))
	if hint != 0 && (!ok || to == c.cfg.Self && hint != c.cfg.Self) {
		to, ok = hint, true
	}
	if !ok && kind == wire.CallRenew {
		// On a busy node, Raft forgets a healthy leader whenever a heartbeat is late.
		to = wire.NodeID(c.grantor.Load())
		ok = to != 0
	}
	if !ok {
		return wire.Errorf(wire.Unavailable,
			"no leader is known: fewer than a majority of the voters can talk to each other")
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if to != c.cfg.Self {
		watched := make(chan struct{})
		go func() {
			defer close(watched)
			c.watchLeader(ctx, known, to, cancel)
		}()
		defer func() { cancel(nil); <-watched }()
	}
	if err := c.Ask(ctx, to, kind, req, reply); err != nil {
		if errors.Is(context.Cause(ctx), ErrNotLeader) {
			err = ErrNotLeader
		}
		return fmt.Errorf("asking the leader %s: %w", to, err)
	}
	if code, leader := reply.Answer(); code == wire.NotLeader {
		if leader != 0 && leader != to {
			c.hint.Store(uint64(leader))
		}
		c.grantor.CompareAndSwap(uint64(to), 0)
		return ErrNotLeader
	}
	if kind == wire.CallRenew {
		c.grantor.Store(uint64(to))
	}
	return nil
}

// watchLeader ends a call to node to once Raft here knows a leader that is neither to nor known.
func (c *Client) watchLeader(ctx context.Context, known, to wire.NodeID, end context.CancelCauseFunc) {
	var seen raftgroup.Leadership
	for err := error(nil); err == nil; {
		if now, ok := c.cfg.Raft.Leader(); ok && now != known && now != to {
			end(ErrNotLeader)
			return
		}
		seen, err = c.cfg.Raft.WaitLeadership(ctx, seen)
	}
}

// AskLeader repeats a question until a leader answers it or ctx ends. Each attempt may take perTry.
// The question may reach the leader more than once, so it must be safe to repeat.
func (c *Client) AskLeader(ctx context.Context, kind wire.CallKind, req any, reply Reply, perTry time.Duration) error {
	pauses := backoff.Policy{First: 5 * time.Millisecond, Max: 200 * time.Millisecond, Jitter: backoff.Around}
	for attempt := 0; ; attempt++ {
		asked, _ := c.cfg.Raft.Leader()
		try, cancel := context.WithTimeout(ctx, perTry)
		err := c.TryLeader(try, kind, req, reply)
		cancel()
		if err == nil {
			code, _ := reply.Answer()
			switch code {
			case wire.NotReady, wire.Unknown, wire.Unavailable, wire.Overloaded:
				err = &wire.Error{Code: code}
			default:
				return nil
			}
		}
		if c.awaitNewLeader(ctx, asked, pauses.Pause(attempt)) {
			attempt = -1 // it serves in a moment, after its barrier
		}
		if ctx.Err() != nil {
			return wire.Errorf(wire.Unavailable,
				"no answer from a leader in time (%v): check `imctl cluster health`", lastCause(ctx, err))
		}
	}
}

// awaitNewLeader reports whether Raft here names a leader other than asked before a pause is over.
func (c *Client) awaitNewLeader(ctx context.Context, asked wire.NodeID, pause time.Duration) (elected bool) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	c.watchLeader(ctx, asked, asked, func(error) { elected = true })
	if !elected {
		<-ctx.Done() // Raft may have closed
	}
	return elected
}

// lastCause prefers the last failure to the plain end of the context.
func lastCause(ctx context.Context, err error) error {
	if err != nil && !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
		return err
	}
	return context.Cause(ctx)
}

// Propose sends a command to the leader until the state machine has answered it or ctx ends.
func (c *Client) Propose(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
	b, err := raftfsm.Encode(cmd)
	if err != nil {
		return raftfsm.Result{}, err
	}
	var reply wire.ProposeReply
	err = c.AskLeader(ctx, wire.CallPropose, wire.ProposeRequest{Command: b}, &reply, ProposeTimeout)
	if err != nil {
		return raftfsm.Result{}, err
	}
	if reply.Code != wire.OK {
		return raftfsm.Result{}, &wire.Error{Code: reply.Code, Text: reply.Text}
	}
	return raftfsm.DecodeResult(reply.Result)
}

// Location is the result of a linearizable read for one id.
type Location struct {
	Route   raftfsm.Route
	Found   bool   // the id has an owner, and Route names it
	Index   uint64 // the log index at which the table was read
	Devices bool   // the id has no owner, but devices of that user are connected
}

// Locate finds the owner of an id. Concurrent calls share one question to the leader, which a
// malformed id would spoil.
func (c *Client) Locate(ctx context.Context, id wire.ClientID) (Location, error) {
	if err := id.Validate(); err != nil && id != (wire.ClientID{}) { // Refresh asks for nobody
		return Location{}, wire.Errorf(wire.BadRequest, "%v", err)
	}
	return c.reads.do(ctx, id)
}

// LocateAll finds the owners of these ids and answers in their order. The leader's table is used,
// because an idle follower learns of a commit up to 100 ms late.
func (c *Client) LocateAll(ctx context.Context, ids []wire.ClientID) ([]Location, error) {
	out := make([]Location, 0, len(ids))
	var term uint64
	if c.cfg.Store != nil {
		term = c.cfg.Store.Term() // every caller of this read has arrived by now
	}
	for part := range slices.Chunk(ids, wire.MaxRead) {
		var reply wire.ReadReply
		err := c.AskLeader(ctx, wire.CallRead, wire.ReadRequest{Clients: part, Term: term}, &reply, time.Second)
		if err != nil {
			return nil, err
		}
		if reply.Code != wire.OK || len(reply.Owners) != len(part) {
			return nil, &wire.Error{Code: reply.Code, Text: "linearizable read"}
		}
		for i, o := range reply.Owners {
			out = append(out, Location{
				Found: o.Node != 0, Index: reply.Index, Devices: o.Devices > 0,
				Route: raftfsm.Route{
					Client: part[i], Node: o.Node, Incarnation: o.Incarnation, Session: o.Session, Epoch: o.Epoch,
				},
			})
		}
	}
	return out, nil
}

// Prove returns a log index. A table that has applied this index holds every change acknowledged
// before the call.
func (c *Client) Prove(ctx context.Context) (index uint64, err error) {
	at, err := c.Locate(ctx, wire.ClientID{})
	return at.Index, err
}

// Refresh returns once this node's table holds every change acknowledged before the call.
func (c *Client) Refresh(ctx context.Context) error {
	index, err := c.Prove(ctx)
	if err != nil {
		return err
	}
	return c.cfg.Table.WaitApplied(ctx, index)
}

// CatchUp is Refresh for a secret that this node's table lacks. Another node may have made it a
// moment ago. CatchUp does nothing if strangers have asked too often.
func (c *Client) CatchUp(ctx context.Context) error {
	if !c.strangers.Allow() {
		return nil
	}
	return c.Refresh(ctx)
}
