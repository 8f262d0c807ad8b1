package admin

// Names that earlier releases had in this package. docs/reference/releases.md lists those that are gone.

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// TokenGrants are patterns of what the client of a token may send to and join.
//
// Deprecated: use [auth.Lists].
type TokenGrants struct{ Send, Join *[]string }

// ClientTokenFor returns a signed login token with these grants.
//
// Deprecated: use [Client.ClientToken].
func (c *Client) ClientTokenFor(ctx context.Context, client wire.ClientID, ttl time.Duration, grants TokenGrants) (ClientToken, error) {
	return c.ClientToken(ctx, client, ttl, auth.Lists{Send: grants.Send, Join: grants.Join})
}

// EachRoute calls f for each route of all pages. It stops at the first error of f and returns it.
//
// Deprecated: call [Client.Routes] with each page's Next as the cursor.
func (c *Client) EachRoute(ctx context.Context, q RouteListQuery, f func(RouteRow) error) error {
	return c.EachRoutePage(ctx, q, func(page RoutePage) error {
		for _, r := range page.Routes {
			if err := f(r); err != nil {
				return err
			}
		}
		return nil
	})
}

// EachRoutePage calls f for each page of routes. It stops at the first error of f and returns it.
//
// Deprecated: call [Client.Routes] with each page's Next as the cursor.
func (c *Client) EachRoutePage(ctx context.Context, q RouteListQuery, f func(RoutePage) error) error {
	for {
		page, err := c.Routes(ctx, q)
		if err != nil {
			return err
		}
		if err := f(page); err != nil {
			return err
		}
		if page.Next == "" {
			return nil
		}
		if page.Next == q.Cursor {
			return Errorf(StatusInternal, "the list of routes does not advance beyond cursor %q", q.Cursor)
		}
		q.Cursor = page.Next
	}
}
