package server

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

func checkAccess(access string) error {
	switch access {
	case admin.AccessOpen, admin.AccessMembers, admin.AccessDefault:
		return nil
	}
	return badRequest(`access is %.40q: want "members", "open" or "default"`, access)
}

func showGroup(r *request) (admin.GroupSettings, error) {
	group, err := r.group(r.in)
	if err != nil {
		return admin.GroupSettings{}, err
	}
	settings, err := r.service.Group(r.ctx, group)
	if err == nil {
		tryRoom(r, group, &settings)
	}
	return settings, err
}

// roomWait is how long tryRoom waits for the store.
const roomWait = 2 * time.Second

// tryRoom adds what the store has about a group, if it answers. The other settings are in the routing
// table, and their calls must work without the store.
func tryRoom(r *request, group wire.Topic, to *admin.GroupSettings) {
	ctx, cancel := context.WithTimeout(r.ctx, roomWait)
	defer cancel()
	_ = r.service.AddRoom(ctx, group, to) // the answer shows the failure: it has no history
}

func listGroups(r *request) (admin.GroupPage, error) {
	q, err := r.page()
	all, errAll := r.flag("all")
	if err := cmp.Or(err, errAll); err != nil {
		return admin.GroupPage{}, err
	}
	page, err := r.service.Groups(r.ctx, q)
	if err == nil && all {
		err = r.service.AddStoredGroups(r.ctx, q, &page)
	}
	return page, err
}

// checkGroupChange also notes the change for the audit log, without the data. It brings that into its
// shortest form.
func checkGroupChange(r *request, q *admin.GroupChange) error {
	if *q == (admin.GroupChange{Tenant: q.Tenant}) {
		return badRequest("the body changes nothing").WithHint(`give access, announcements, history or data, as in {"access":"members"}`)
	}
	if q.Access != "" {
		if err := checkAccess(q.Access); err != nil {
			return err
		}
		r.note("access", q.Access)
	}
	if q.Announcements != nil {
		r.note("announcements", *q.Announcements)
	}
	if q.History != "" {
		if q.History != admin.HistoryAll && q.History != admin.HistoryJoined {
			return badRequest(`history is %.40q: want "all" or "joined"`, q.History)
		}
		r.note("history", q.History)
	}
	if q.Data == "" {
		return nil
	}
	data := jsontext.Value(q.Data)
	if err := data.Format(); err != nil { // so the escapes that the caller's library adds do not count
		return badRequest("data: %v", err)
	}
	q.Data = admin.JSON(data)
	if len(q.Data) > wire.MaxRoomData {
		return admin.Errorf(admin.StatusTooLarge, "data has %d bytes as JSON: at most %d", len(q.Data), wire.MaxRoomData)
	}
	r.note("bytes", len(q.Data))
	return nil
}

// setsRule reports whether a change does more than remove rules.
func setsRule(q *admin.GroupChange) bool {
	return q.Access != "" && q.Access != admin.AccessDefault || q.Announcements != nil && *q.Announcements
}

func looksLikeFilter(group string) bool {
	return slices.ContainsFunc(strings.Split(group, "/"), func(level string) bool { return level == "+" || level == "#" })
}

// setGroup changes the access first, so that a group is private before its history opens.
func setGroup(r *request, q *admin.GroupChange) (admin.GroupSettings, error) {
	group, errGroup := r.group(r.in)
	err := cmp.Or(checkGroupChange(r, q), errGroup)
	if err != nil {
		return admin.GroupSettings{}, err
	}
	if setsRule(q) && looksLikeFilter(group.Name) {
		return admin.GroupSettings{}, badRequest("+ and # are not wildcards here, so a setting for %q would apply to no topic that it matches", group.Name).
			WithHint("set each topic by its name, or confine clients by their tokens' lists or an ACL file")
	}
	var settings admin.GroupSettings
	if q.Access != "" || q.Announcements != nil {
		settings, err = r.service.SetGroup(r.ctx, group, *q)
	} else {
		settings, err = r.service.Group(r.ctx, group)
	}
	if err != nil {
		return admin.GroupSettings{}, err
	}
	if q.History == "" && q.Data == "" {
		tryRoom(r, group, &settings)
		return settings, nil
	}
	if err := r.service.SetRoom(r.ctx, group, *q); err != nil {
		return admin.GroupSettings{}, err
	}
	err = r.service.AddRoom(r.ctx, group, &settings)
	return settings, err
}

func deleteGroup(r *request) (done, error) {
	r.note("tenant", r.in)
	group, err := r.group(r.in)
	if err != nil {
		return done{}, err
	}
	return done{}, r.service.DeleteGroup(r.ctx, group)
}

// setListed turns a change of a group's members, muted users or writers into a handler.
func setListed(set func(*api.Service, context.Context, wire.Topic, string, bool) error, listed bool) handler {
	return ofUser(func(r *request, user wire.ClientID) (done, error) {
		group, err := r.group(user.Tenant)
		if err != nil {
			return done{}, err
		}
		return done{}, set(r.service, r.ctx, group, user.ID, listed)
	})
}

func setGroupDefault(r *request, q *admin.GroupDefault) (done, error) {
	if q.Tenant == nil {
		return done{}, badRequest("tenant is missing").WithHint(`name a tenant, "" for the default tenant, or "*" for the whole cluster`)
	}
	r.note("tenant", *q.Tenant)
	if *q.Tenant != admin.EveryTenant {
		if err := checkTenant(*q.Tenant); err != nil {
			return done{}, err
		}
	}
	if err := checkAccess(q.Access); err != nil {
		return done{}, err
	}
	r.note("access", q.Access)
	return done{}, r.service.SetGroupDefault(r.ctx, *q.Tenant, q.Access)
}
