package keep

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/node/internal/history/postgres"
	"imroute/node/internal/nostore"
	"imroute/raftfsm"
)

// openDatabase connects to the database, unless this node has done so.
func (k *Keeper) openDatabase() error {
	if k.copy.Load() != nil {
		return nil
	}
	db, err := postgres.Open(k.ctx, k.cfg.Database, k.cfg.Log)
	if err != nil {
		k.writer.unopened.Store(failureOf(err))
		return err
	}
	k.copy.Store(&home{db, k.cfg.Routing, nil, db})
	return nil
}

// DatabaseGeneration returns the generation of the cluster that last wrote to the database. A
// restored cluster must exceed it, or it cannot write. It is 0 without a database.
func (k *Keeper) DatabaseGeneration(ctx context.Context) (uint16, error) {
	if !k.InDatabase() {
		return 0, nil
	}
	if nostore.Built {
		return 0, nostore.ErrRefused
	}
	c := k.copy.Load()
	if c == nil {
		return 0, wire.Errorf(wire.Unavailable, "this node has no connection to the database yet: its log says why")
	}
	term, err := c.sql.Term(ctx)
	return wire.Epoch(term).Generation(), err
}

func failureOf(err error) *history.Failure {
	f, _ := errors.AsType[*history.Failure](err)
	return f
}

// trouble returns why this node cannot store messages in its database, or nil.
func (k *Keeper) trouble() *history.Failure {
	switch c := k.copy.Load(); {
	case c == nil:
		return k.writer.unopened.Load()
	case c.sql != nil:
		return c.sql.Trouble()
	}
	return nil
}

// cause is the trouble in words for clients, or "".
func (k *Keeper) cause() string {
	if f := k.trouble(); f != nil {
		return f.Cause
	}
	return ""
}

// cutOff returns an error while this node has no connection to its database. It takes no ops then,
// so that their nodes keep them for the next writer, and know that they are not stored.
func (k *Keeper) cutOff() error {
	if f := k.trouble(); f != nil && f.Unreachable {
		return wire.Errorf(wire.Unavailable, "%s", f.Cause)
	}
	return nil
}

// Ask is that of the store. While this node has no connection to its database, it counts as a copy
// that lags behind, so that the writer is asked instead.
func (c *home) Ask(ctx context.Context, q history.Question, known history.At) (history.Reply, error) {
	if c.sql != nil {
		if f := c.sql.Trouble(); f != nil && f.Unreachable {
			return history.Reply{}, fmt.Errorf("%w: %s", history.ErrBehind, f.Cause)
		}
	}
	return c.Store.Ask(ctx, q, known)
}

// troubleWait is how long a leader has trouble before it hands over. By then the other nodes have
// noticed a trouble that they share.
const troubleWait = 1500 * time.Millisecond

// keepWriter hands the leadership to another voter while only this node cannot use the database. The
// leader of the routing table is the writer, so nothing would be stored otherwise.
func (k *Keeper) keepWriter() {
	fine := clock.Now()
	for clock.Sleep(k.ctx, copyTick) {
		f := k.trouble()
		switch {
		case f == nil:
			fine = clock.Now()
		case k.cfg.Routing.IsLeader() && clock.Now()-fine > troubleWait:
			k.handOver(f)
			fine = clock.Now()
		}
	}
}

func (k *Keeper) handOver(why *history.Failure) {
	voters, err := k.cfg.Routing.Voters()
	if err != nil {
		return
	}
	able := slices.DeleteFunc(k.Nodes(k.ctx), func(c Copy) bool {
		serves := c.Node.ID != k.cfg.Self && c.Node.State == raftfsm.Up && slices.Contains(voters, c.Node.ID)
		return !serves || c.Err != nil || !c.Copy || c.Problem != ""
	})
	if len(able) == 0 || k.trouble() == nil {
		return
	}
	to := able[rand.N(len(able))].Node
	ctx, cancel := context.WithTimeout(k.ctx, defaultTimeout)
	defer cancel()
	if err := k.cfg.Routing.TransferLeadership(ctx, to.ID); err != nil {
		k.cfg.Log.Warn("this node cannot store messages, and the handover failed; trying again", "peer", to.Name, "err", err)
		return
	}
	k.cfg.Log.Warn("this node cannot store messages, so another node leads", "peer", to.Name, "err", why.Error())
}

// deferDeletions lets a database begin with the deletions of a batch. If much is left of them, it
// moves them to the end of the queue, so that messages do not wait. It returns the other ops.
func (w *writer) deferDeletions(batch []written) []written {
	c := w.k.copy.Load()
	if c == nil || c.sql == nil {
		return batch
	}
	var deletions []history.Op
	for i := range batch {
		if postgres.Trims(&batch[i].op) {
			deletions = append(deletions, batch[i].op)
		}
	}
	if small, err := c.sql.Trim(deletions); small || err != nil { // Append meets the error again
		return batch
	}
	return slices.DeleteFunc(batch, func(r written) bool { return postgres.Trims(&r.op) && w.add(r) == nil })
}
