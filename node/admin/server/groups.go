package server

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// groupBackend is a Backend that has private groups.
type groupBackend interface {
	Group(ctx context.Context, group wire.Topic) (admin.GroupSettings, error)
	SetGroup(ctx context.Context, group wire.Topic, change admin.GroupChange) (admin.GroupSettings, error)
	SetMuted(ctx context.Context, group wire.Topic, user string, muted bool) error
	SetWriter(ctx context.Context, group wire.Topic, user string, writer bool) error
	GroupDefaults(ctx context.Context) (admin.GroupDefaults, error)
	SetGroupDefault(ctx context.Context, tenant, access string) error
}

func (r *request) groupBackend() (groupBackend, error) {
	b, ok := r.s.cfg.Backend.(groupBackend)
	if !ok {
		return nil, admin.Errorf(admin.StatusNotFound, "this server has no private groups")
	}
	return b, nil
}

func checkAccess(access string) error {
	switch access {
	case admin.AccessOpen, admin.AccessMembers, admin.AccessDefault:
		return nil
	}
	return badRequest(`access is %.40q: want "members", "open" or "default"`, access)
}

func showGroup(r *request) (any, error) {
	group, errGroup := r.group(r.in)
	b, err := r.groupBackend()
	if err := cmp.Or(errGroup, err); err != nil {
		return nil, err
	}
	return b.Group(r.ctx, group)
}

func setGroup(r *request, q *admin.GroupChange) (any, error) {
	if q.Access == "" && q.Announcements == nil {
		return nil, badRequest("the body changes nothing").WithHint(`give access or announcements, as in {"access":"members"}`)
	}
	if q.Access != "" {
		if err := checkAccess(q.Access); err != nil {
			return nil, err
		}
		r.note("access", q.Access)
	}
	if q.Announcements != nil {
		r.note("announcements", *q.Announcements)
	}
	group, errGroup := r.group(r.in)
	b, err := r.groupBackend()
	if err := cmp.Or(errGroup, err); err != nil {
		return nil, err
	}
	return b.SetGroup(r.ctx, group, *q)
}

// setListed turns a change of a group's muted users or writers into a handler.
func setListed(set func(groupBackend, context.Context, wire.Topic, string, bool) error, listed bool) handler {
	return ofUser(func(r *request, user wire.ClientID) (any, error) {
		group, errGroup := r.group(user.Tenant)
		b, err := r.groupBackend()
		if err := cmp.Or(errGroup, err); err != nil {
			return nil, err
		}
		return done{}, set(b, r.ctx, group, user.ID, listed)
	})
}

func groupDefaults(r *request) (any, error) {
	b, err := r.groupBackend()
	if err != nil {
		return nil, err
	}
	return b.GroupDefaults(r.ctx)
}

func setGroupDefault(r *request, q *admin.GroupDefault) (any, error) {
	if q.Tenant == nil {
		return nil, badRequest("tenant is missing").WithHint(`name a tenant, "" for the default tenant, or "*" for the whole cluster`)
	}
	r.note("tenant", *q.Tenant)
	if *q.Tenant != admin.EveryTenant {
		if err := checkTenant(*q.Tenant); err != nil {
			return nil, err
		}
	}
	b, err := r.groupBackend()
	if err := cmp.Or(checkAccess(q.Access), err); err != nil {
		return nil, err
	}
	r.note("access", q.Access)
	return done{}, b.SetGroupDefault(r.ctx, *q.Tenant, q.Access)
}
