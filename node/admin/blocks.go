package admin

import (
	"context"
	"net/http"

	"imroute/mesh/wire"
)

// BlockList names the users whom one user blocks.
type BlockList struct {
	User    string   `json:"user"`
	Tenant  string   `json:"tenant"`
	Blocked []string `json:"blocked"` // sorted
}

func blocksPath(user wire.ClientID) string { return "/v1/users/" + segment(user.ID) + "/blocks" }

// Block makes a user block another one of the same tenant. It returns once the block is in effect on every
// node. The user then receives no direct messages from the blocked user, who sees the user as away.
func (c *Client) Block(ctx context.Context, user wire.ClientID, other string) error {
	path := withQuery(blocksPath(user)+"/"+segment(other), "tenant", user.Tenant)
	return c.do(ctx, call{method: http.MethodPut, path: path})
}

// Unblock ends a block, if there is one.
func (c *Client) Unblock(ctx context.Context, user wire.ClientID, other string) error {
	path := withQuery(blocksPath(user)+"/"+segment(other), "tenant", user.Tenant)
	return c.do(ctx, call{method: http.MethodDelete, path: path})
}

// Blocked lists the users whom a user blocks.
func (c *Client) Blocked(ctx context.Context, user wire.ClientID) (BlockList, error) {
	return get[BlockList](ctx, c, blocksPath(user), "tenant", user.Tenant)
}
