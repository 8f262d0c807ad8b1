package server

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/seam/adminseam"
)

func checkAccess(access string) error {
	switch access {
	case admin.AccessOpen, admin.AccessMembers, admin.AccessDefault:
		return nil
	}
	return badRequest(`access is %.40q: want "members", "open" or "default"`, access)
}

func showGroup(r *request) (any, error) {
	group, err := r.group(r.in)
	if err != nil {
		return nil, err
	}
	return r.s.more.Group(r.ctx, group)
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
	group, err := r.group(r.in)
	if err != nil {
		return nil, err
	}
	return r.s.more.SetGroup(r.ctx, group, *q)
}

// setListed turns a change of a group's muted users or writers into a handler.
func setListed(set func(adminseam.Backend, context.Context, wire.Topic, string, bool) error, listed bool) handler {
	return ofUser(func(r *request, user wire.ClientID) (any, error) {
		group, err := r.group(user.Tenant)
		if err != nil {
			return nil, err
		}
		return done{}, set(r.s.more, r.ctx, group, user.ID, listed)
	})
}

func groupDefaults(r *request) (any, error) {
	return r.s.more.GroupDefaults(r.ctx)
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
	if err := checkAccess(q.Access); err != nil {
		return nil, err
	}
	r.note("access", q.Access)
	return done{}, r.s.more.SetGroupDefault(r.ctx, *q.Tenant, q.Access)
}
