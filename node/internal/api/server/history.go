package server

import (
	"cmp"
	"context"
	"math"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// Handlers for stored conversations.

// ofUser turns a call about the user in the path into a handler. The tenant is the one that the
// caller means.
func ofUser[R any](f func(*request, wire.ClientID) (R, error)) handler {
	return noBody(func(r *request) (none R, _ error) {
		id, err := r.user()
		if err != nil {
			return none, err
		}
		return f(r, id)
	})
}

// user is the user in the path.
func (r *request) user() (wire.ClientID, error) {
	r.note("tenant", r.in)
	id, err := clientID("path", r.in, r.params["user"])
	if err == nil && id.User() != id.ID {
		err = badRequest("path: %q names a device", id.ID).WithHint("conversations belong to users: %q", id.User())
	}
	if name, own := api.OwnNameOf(id.ID); err == nil && own && !name.Converses {
		err = checkIsUser(id)
	}
	return id, err
}

// checkIsUser refuses the cluster's own names, for a call that concerns a user as a whole.
func checkIsUser(id wire.ClientID) error {
	if name, own := api.OwnNameOf(id.User()); own {
		return badRequest("path: %q is no user: %s", id.User(), name.Purpose).
			WithHint("no person can log in with this name, so an account that has it needs no ban, export or deletion here")
	}
	return nil
}

// conversation is the conversation in the path.
func (r *request) conversation(user wire.ClientID) (c admin.ConversationRef, err error) {
	kind, err := wire.ParseKind(r.params["kind"])
	if err != nil || kind != wire.ToUser && kind != wire.ToGroup {
		return c, badRequest("path: there are no conversations of kind %q: want user or group", r.params["kind"])
	}
	if err := kind.ValidateTo(r.params["with"]); err != nil {
		return c, badRequest("path: %v", err)
	}
	return admin.ConversationRef{Tenant: user.Tenant, User: user.ID, Kind: kind, With: r.params["with"]}, nil
}

func conversations(r *request, user wire.ClientID) (admin.ConversationList, error) {
	since, err := r.number("since", 0, 0, math.MaxUint64)
	if err != nil {
		return admin.ConversationList{}, err
	}
	return r.service.Conversations(r.ctx, user, since)
}

func messages(r *request, user wire.ClientID) (admin.MessagePage, error) {
	c, err := r.conversation(user)
	before, errBefore := r.number("before", 0, 0, math.MaxUint64)
	after, errAfter := r.number("after", 0, 0, math.MaxUint64)
	refsOf, errRefs := r.number("refs_of", 0, 0, math.MaxUint64)
	former, errFormer := r.flag("former")
	limit, errLimit := r.limit()
	if err := cmp.Or(err, errBefore, errAfter, errRefs, errFormer, errLimit); err != nil {
		return admin.MessagePage{}, err
	}
	forward := r.q.Has("after")
	if before != 0 && forward {
		return admin.MessagePage{}, badRequest(`parameters "before" and "after" are both given`).WithHint("give one of them")
	}
	if former && (c.Kind != wire.ToGroup || refsOf != 0) {
		return admin.MessagePage{}, badRequest(`parameter "former" is only for pages of a group`)
	}
	return r.service.Messages(r.ctx, c, admin.MessageQuery{Before: before, After: after, Forward: forward, RefsOf: refsOf, Former: former, Limit: limit})
}

// ofMessage turns a change of the message in the path into a handler.
func ofMessage(f func(*api.Service, context.Context, admin.ConversationRef, uint64) error) handler {
	return ofStored(func(r *request, m storedMessage, _ *struct{}) (done, error) {
		return done{}, f(r.service, r.ctx, m.of, m.seq)
	})
}

func forgetUser(r *request, user wire.ClientID) (admin.UserForgotten, error) {
	if err := checkIsUser(user); err != nil {
		return admin.UserForgotten{}, err
	}
	return r.service.ForgetUser(r.ctx, user)
}
