package admin

import (
	"context"
	"net/http"
)

// Values for the access to a group.
const (
	AccessOpen    = "open"    // every client may join, send and watch
	AccessMembers = "members" // only persistent members may; the group is private
	AccessDefault = "default" // removes the setting, so that the tenant's or the cluster's applies
)

// Values for the history of a group.
const (
	HistoryJoined = "joined" // members read the messages sent after they joined
	HistoryAll    = "all"    // they also read the messages sent before
)

// GroupSettings describes who has access to a group, who may write there, and what the store keeps about it.
type GroupSettings struct {
	Group         string   `json:"group"`
	Tenant        string   `json:"tenant,omitempty"`
	Access        string   `json:"access"`           // open or members
	Grants        bool     `json:"grants,omitempty"` // no setting applies: beside members, the group admits servers and whom a token, the join hook or an ACL file allows
	Inherited     bool     `json:"inherited"`        // the access is the default of the tenant or the cluster
	Announcements bool     `json:"announcements"`    // only the writers and back ends may send
	Muted         []string `json:"muted"`            // users who may not send, by name
	Writers       []string `json:"writers"`          // users who may send announcements, by name

	// joined or all. It is absent, and data too, if the store did not answer
	History string `json:"history,omitempty"`
	Data    JSON   `json:"data,omitzero"` // the application's, such as a title and a picture
}

// GroupChange changes the settings of a group. Those that are left out stay as they are.
type GroupChange struct {
	Tenant        string `json:"tenant,omitempty"`
	Access        string `json:"access,omitempty"`        // open, members or default
	Announcements *bool  `json:"announcements,omitempty"` // true: only the writers and back ends may send

	// all: members also read the messages sent before they joined; joined: later members do not
	History string `json:"history,omitempty"`
	Data    JSON   `json:"data,omitzero"` // any JSON value of up to 4 KiB, which replaces the former; null removes it
}

// GroupDefaults has the access to groups that have no setting of their own.
type GroupDefaults struct {
	Access  string         `json:"access"`           // for the cluster: open or members
	Grants  bool           `json:"grants,omitempty"` // the cluster has no default: see the settings of a group
	Tenants []GroupDefault `json:"tenants"`          // those with a default of their own, by name
}

// GroupDefault is the access to a tenant's groups that have no setting of their own.
type GroupDefault struct {
	// empty: the default tenant; "*": each tenant that has no default of its own
	Tenant *string `json:"tenant"`
	Access string  `json:"access"` // open or members; "default" removes the setting
}

const groupDefaultsPath = "/v1/group-defaults"

// Group returns the settings of a group. A group that nobody has set up has the defaults.
func (c *Client) Group(ctx context.Context, tenant, group string) (GroupSettings, error) {
	return get[GroupSettings](ctx, c, withQuery("/v1/groups/"+segment(group), "tenant", tenant))
}

// SetGroup changes the settings of a group, and returns them once they are in effect on all nodes. After an
// error they may be in effect on some nodes only: retry the call.
func (c *Client) SetGroup(ctx context.Context, group string, change GroupChange) (settings GroupSettings, err error) {
	err = c.do(ctx, call{method: http.MethodPut, path: "/v1/groups/" + segment(group), in: change, out: &settings})
	return settings, err
}

// DeleteGroup ends all memberships of a group, and deletes its messages, data, mutes and writers. It returns
// once no client is in the group on any node. After an error, retry the call.
func (c *Client) DeleteGroup(ctx context.Context, tenant, group string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: withQuery("/v1/groups/"+segment(group), "tenant", tenant)})
}

// SetMuted stops all devices of a user from sending to a group, or lets them send again. A mute
// outlasts the membership. SetMuted returns like SetGroup.
func (c *Client) SetMuted(ctx context.Context, tenant, group, user string, muted bool) error {
	return c.setListed(ctx, "muted", tenant, group, user, muted)
}

// SetWriter lets a user send to a group that is for announcements, or ends that. It does not make
// the user a member. SetWriter returns like SetGroup.
func (c *Client) SetWriter(ctx context.Context, tenant, group, user string, writer bool) error {
	return c.setListed(ctx, "writers", tenant, group, user, writer)
}

func (c *Client) setListed(ctx context.Context, list, tenant, group, user string, listed bool) error {
	method := http.MethodDelete
	if listed {
		method = http.MethodPut
	}
	path := "/v1/groups/" + segment(group) + "/" + list + "/" + segment(user)
	return c.do(ctx, call{method: method, path: withQuery(path, "tenant", tenant)})
}

// GroupDefaults returns the access to groups that have no setting of their own.
func (c *Client) GroupDefaults(ctx context.Context) (GroupDefaults, error) {
	return get[GroupDefaults](ctx, c, groupDefaultsPath)
}

// SetGroupDefault sets the access to the groups of a tenant, or of EveryTenant, that have no
// setting of their own. It returns like SetGroup.
func (c *Client) SetGroupDefault(ctx context.Context, tenant, access string) error {
	return c.do(ctx, call{method: http.MethodPut, path: groupDefaultsPath, in: GroupDefault{Tenant: &tenant, Access: access}})
}
