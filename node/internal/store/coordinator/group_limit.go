package coordinator

import (
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Only the writer sees all joins of a user, so it enforces the limit of persistent groups.

const (
	countsAtOnce = 4               // users whose groups are read at a time
	countWait    = 2 * time.Second // for all users of a batch
)

// groupsOfUser has the names of a user's persistent groups. known is false if they could not be read.
type groupsOfUser struct {
	names []string
	known bool
}

func userOf(op *store.Op) wire.ClientID {
	return wire.ClientID{Tenant: op.Tenant, ID: store.UserOf(op.From)}
}

// refuseExcessJoins answers the joins of users who have too many groups, and returns the other ops.
func (w *writer) refuseExcessJoins(c store.Storage, batch []written) []written {
	users := w.groupsOfJoiners(c, batch)
	if users == nil {
		return batch
	}
	return slices.DeleteFunc(batch, func(r written) bool {
		groups := users[userOf(&r.op)]
		if groups == nil || !groups.known || groups.apply(&r.op) {
			return false
		}
		r.done(store.Answer{Code: wire.Refused}, nil)
		return true
	})
}

// apply records a join or leave. It returns false for a join beyond the limit.
func (g *groupsOfUser) apply(op *store.Op) bool {
	switch {
	case op.Kind == store.Leave:
		g.names = slices.DeleteFunc(g.names, func(name string) bool { return name == op.To.Name })
	case op.Kind != store.Join || slices.Contains(g.names, op.To.Name):
	case len(g.names) >= wire.MaxGroups:
		return false
	default:
		g.names = append(g.names, op.To.Name)
	}
	return true
}

// groupsOfJoiners returns nil for a batch without joins. A store that cannot be read refuses nobody:
// the batch then meets the same failure.
func (w *writer) groupsOfJoiners(c store.Storage, batch []written) map[wire.ClientID]*groupsOfUser {
	if c == nil || !slices.ContainsFunc(batch, func(r written) bool { return r.op.Kind == store.Join }) {
		return nil
	}
	if w.previous != nil {
		<-w.previous
	}
	ctx, cancel := context.WithTimeout(w.k.ctx, countWait)
	defer cancel()
	users := map[wire.ClientID]*groupsOfUser{}
	var reads errgroup.Group
	reads.SetLimit(countsAtOnce)
	for i := range batch {
		user := userOf(&batch[i].op)
		if batch[i].op.Kind != store.Join || users[user] != nil {
			continue
		}
		groups := &groupsOfUser{}
		users[user] = groups
		reads.Go(func() error {
			r, err := c.Ask(ctx, store.SyncQuery{Tenant: user.Tenant, User: user.ID, Since: math.MaxInt64, Groups: true}, 0)
			groups.names, groups.known = r.Members, err == nil
			return nil
		})
	}
	_ = reads.Wait()
	return users
}
