package coordinator

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// rules is the part of the policy that the coordinator asks.
func (k *Coordinator) rules() access.TableRules {
	return access.TableRules{Table: k.cfg.Table, Dev: k.cfg.Dev}
}

// IsMember reports whether the back end has made a user a persistent member of a group. The answer reflects every op
// that any node answered before the call. A leave between its two reads removes the mark of a self-made membership, but
// the fence of that leave then revokes the answer.
func (k *Coordinator) IsMember(ctx context.Context, group wire.Topic, user string) (bool, error) {
	r, err := k.readMembers(ctx, membershipQuery(group, user))
	if err != nil || len(r.Heads) == 0 {
		return false, err
	}
	selfMade, err := store.AreSelfMade(k.askingAfter(ctx, r.At), []mqttstate.Membership{{Tenant: group.Tenant, Group: group.Name, User: user}})
	return err == nil && !selfMade[0], err
}

// membershipQuery is answered with a head if the user has a membership of either origin.
func membershipQuery(group wire.Topic, user string) store.Query {
	return store.PageQuery{Tenant: group.Tenant, User: user, With: store.AddressOf(wire.ToGroup, group.Name)}
}

// groupsAtOnce is the size of a page of StoredGroups, and of members in IsRoom.
const groupsAtOnce = 100

// StoredGroups implements access.Roster.
func (k *Coordinator) StoredGroups(ctx context.Context, tenant, after string) (page []string, more bool, _ error) {
	r, err := k.readMembers(ctx, store.RoomsQuery{Tenant: tenant, After: after, Limit: groupsAtOnce})
	for _, room := range r.Rooms {
		page = append(page, room.Group)
	}
	return page, len(page) == groupsAtOnce, err
}

// IsRoom implements access.Roster.
func (k *Coordinator) IsRoom(ctx context.Context, group wire.Topic) (bool, error) {
	for q := (store.RosterQuery{Tenant: group.Tenant, Group: group.Name, Limit: groupsAtOnce}); ; {
		reply, err := k.readMembers(ctx, q)
		if err != nil {
			return false, err
		}
		selfMade, err := k.SelfMadeIn(ctx, q, &reply)
		if err != nil {
			return false, err
		}
		if i := slices.Index(selfMade, false); i >= 0 {
			// A leave between the two reads deletes the mark too, so the member is confirmed.
			if member, err := k.IsMember(ctx, group, reply.Roster[i].User); member || err != nil {
				return member, err
			}
			q.After = reply.Roster[i].User
		} else if len(reply.Roster) == q.Limit {
			q.After = reply.Roster[q.Limit-1].User
		} else {
			state, err := store.AskRoom(k.askingAfter(ctx, reply.At), group.Tenant, group.Name)
			return state.At != 0, err
		}
	}
}

// readMembers is read, also if the first member has founded the store a moment ago.
func (k *Coordinator) readMembers(ctx context.Context, q store.Query) (store.Reply, error) {
	if !k.driver.Exists() {
		if err := k.cfg.Quorum.Refresh(ctx); err != nil {
			return store.Reply{}, err
		}
	}
	return k.read(ctx, q)
}

// askingAfter reads a state that has a change.
func (k *Coordinator) askingAfter(ctx context.Context, at store.At) store.Asking {
	return func(q store.Query) (store.Reply, error) { return k.ask(ctx, q, at, false) }
}

// afterAllNodesKnow delays the answer to a back end's Join or SetRoom until devices can no longer publish to its group.
func (k *Coordinator) afterAllNodesKnow(op store.Op, answer answerFunc) answerFunc {
	return func(a store.Answer, why *wire.Error) {
		if why != nil || a.Code != wire.Joined && a.Code != wire.OK {
			answer(a, why)
			return
		}
		k.clients.AnnounceRoom(wire.Topic{Tenant: op.Tenant, Kind: wire.TopicGroup, Name: op.To.Name}, func(err error) {
			if err != nil {
				answer(store.Answer{}, wire.Errorf(wire.Timeout, "the change is stored, but not all nodes know of it: %.300v", err))
				return
			}
			answer(a, nil)
		})
	}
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
