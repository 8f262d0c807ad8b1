package server

import (
	"context"
	"reflect"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

var someSettings = admin.GroupSettings{Group: "a/b", Tenant: "acme", Access: admin.AccessMembers, Muted: []string{"eve"}, Writers: []string{"ann"}}

func (f *fake) Group(ctx context.Context, group wire.Topic) (admin.GroupSettings, error) {
	return someSettings, f.called(ctx, "Group", group)
}

func (f *fake) SetGroup(ctx context.Context, group wire.Topic, change admin.GroupChange) (admin.GroupSettings, error) {
	return someSettings, f.called(ctx, "SetGroup", group, change)
}

func (f *fake) SetMuted(ctx context.Context, group wire.Topic, user string, muted bool) error {
	return f.called(ctx, "SetMuted", group, user, muted)
}

func (f *fake) SetWriter(ctx context.Context, group wire.Topic, user string, writer bool) error {
	return f.called(ctx, "SetWriter", group, user, writer)
}

func (f *fake) GroupDefaults(ctx context.Context) (admin.GroupDefaults, error) {
	tenants := []admin.GroupDefault{{Tenant: new("acme"), Access: admin.AccessMembers}}
	return admin.GroupDefaults{Access: admin.AccessOpen, Tenants: tenants}, f.called(ctx, "GroupDefaults")
}

func (f *fake) SetGroupDefault(ctx context.Context, tenant, access string) error {
	return f.called(ctx, "SetGroupDefault", tenant, access)
}

func TestGroupAccessCalls(t *testing.T) {
	b := &fake{}
	s, c := pair(t, b)
	group := wire.Topic{Tenant: "acme", Kind: wire.TopicGroup, Name: "a/b"}
	change := admin.GroupChange{Tenant: "acme", Access: admin.AccessMembers, Announcements: new(false)}
	got, err := c.SetGroup(t.Context(), "a/b", change)
	if _, args := b.last(); err != nil || !reflect.DeepEqual(args, []any{group, change}) || !reflect.DeepEqual(got, someSettings) {
		t.Errorf("the backend saw %v, and the client %+v: %v", args, got, err)
	}
	for _, bad := range []struct{ path, body, names string }{
		{"/v1/groups/g", `{}`, "access"},
		{"/v1/groups/g", `{"access":"private"}`, "members"},
		{"/v1/groups/g?tenant=acme", `{"access":"open"}`, "in the JSON body"},
		{"/v1/group-defaults?tenant=acme", `{"access":"open"}`, "in the JSON body"},
		{"/v1/store/quotas?tenant=acme", `{}`, "in the JSON body"},
		{"/v1/groups/g/muted/bob", `{"tenant":"acme"}`, "the query takes tenant"},
		{"/v1/groups/a*", `{"access":"open"}`, "group"},
		{"/v1/groups/g/muted/bob%2Fphone", ``, "device"},
		{"/v1/group-defaults", `{"access":"members"}`, "tenant"},
		{"/v1/group-defaults", `{"tenant":"*"}`, "access"},
	} {
		if code, out, _ := raw(t, s, "PUT", bad.path, bad.body); code != 400 || !strings.Contains(out, bad.names) {
			t.Errorf("%+v: %d %s", bad, code, out)
		}
	}
}
