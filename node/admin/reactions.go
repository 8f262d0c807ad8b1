package admin

import (
	"context"
	"fmt"
	"net/http"
)

// Reaction reports how many users have set one key on a stored message.
type Reaction struct {
	Key   string `json:"key"`
	Count uint32 `json:"count"`
	Own   bool   `json:"own"` // the user in the path is one of them
}

// ReactionQuery asks who has reacted to a message.
type ReactionQuery struct {
	Key    string // empty: all keys
	Cursor string // Next of the page before
	Limit  int    // at most MaxPage; 0: DefaultPage
}

// ReactionPage is a part of the reactions to a message, sorted by key and then by user.
type ReactionPage struct {
	Reactions []UserReaction `json:"reactions"`
	Next      string         `json:"next,omitempty"` // the cursor of the next page, which may be empty
}

// UserReaction is a key that one user has set.
type UserReaction struct {
	Key  string `json:"key"`
	User string `json:"user"`
}

// React sets a key, such as an emoji, on a message that the user can read.
func (c *Client) React(ctx context.Context, of ConversationRef, seq uint64, key string) error {
	return c.do(ctx, call{method: http.MethodPut, path: of.messagePath(seq, "/reactions/"+segment(key))})
}

// Unreact removes a key that the user has set, if there is one.
func (c *Client) Unreact(ctx context.Context, of ConversationRef, seq uint64, key string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: of.messagePath(seq, "/reactions/"+segment(key))})
}

// Reactions returns a page of who has reacted to a message.
func (c *Client) Reactions(ctx context.Context, of ConversationRef, seq uint64, q ReactionQuery) (ReactionPage, error) {
	path := of.path(fmt.Sprintf("/%d/reactions", seq))
	return get[ReactionPage](ctx, c, path, "tenant", of.Tenant, "key", q.Key, "cursor", q.Cursor, "limit", q.Limit)
}
