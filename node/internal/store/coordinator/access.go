package coordinator

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/store"
)

// rules is the part of the policy that the coordinator asks.
func (k *Coordinator) rules() access.TableRules {
	return access.TableRules{Table: k.cfg.Table, Dev: k.cfg.Dev}
}

// IsMember reports whether a user is a persistent member of a group. The answer reflects every op
// that any node answered before the call.
func (k *Coordinator) IsMember(ctx context.Context, group wire.Topic, user string) (bool, error) {
	if !k.driver.Exists() { // the first member may have founded the store a moment ago
		if err := k.cfg.Quorum.Refresh(ctx); err != nil {
			return false, err
		}
	}
	r, err := k.read(ctx, store.PageQuery{Tenant: group.Tenant, User: user, With: store.AddressOf(wire.ToGroup, group.Name)})
	return len(r.Heads) > 0, err
}

// Flush returns once the ops that this node has taken so far are answered.
func (k *Coordinator) Flush(ctx context.Context) error {
	if k.writerConn.Waiting() == 0 {
		return nil
	}
	_, err := k.DoAll(ctx, defaultTimeout, store.PushMark{}.Op()) // it changes nothing
	return err
}

// followReply makes the session follow the groups of a reply, and returns true if that changed
// anything. It also returns true, and follows nothing, if there was an exclusion since the question.
func (r *Reader) followReply(reply *store.Reply) (news bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(reply.Members, r.unconfirmedLocked) {
		return true
	}
	r.visibility.recordReply(reply)
	return r.followOnly(reply.Members)
}

// withheld reports whether a change of a reply is a message of a private group that the user has
// left. A device does not get those any more, even if it missed them while the user was a member.
func (r *Reader) withheld(reply *store.Reply, c *store.Change) bool {
	return (c.Kind == store.Send || r.takesAsMessage(c)) && c.To.Kind == wire.ToGroup && !r.k.rules().MayCatchUp(c.Tenant, c.To.Name, reply.Members)
}

// joinsPrivateGroup reports whether a client makes itself a member of a private group. Its node
// refuses that, but the op may have waited on a node that was cut off when the group became private.
// The ops of back ends have no Sender.
func (k *Coordinator) joinsPrivateGroup(op *store.Op) bool {
	return op.Kind == store.Join && op.Sender != 0 && !k.rules().MayAddItself(op.Tenant, op.To.Name)
}
