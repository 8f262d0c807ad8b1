package client

import (
	"cmp"
	"context"
	"slices"

	"imroute/mesh/wire"
)

// Reaction reports how many users have set one key on a stored message.
type Reaction = wire.Reaction

// React sets a short key, such as an emoji, on a stored message. Setting it again changes nothing. A
// message has up to 32 different keys; beyond that, the error is wire.Refused.
func (c *Client) React(ctx context.Context, with Address, seq uint64, key string) error {
	return c.ask(ctx, wire.Frame{Type: wire.TypeReact, Kind: with.kind, To: with.to, Seq: seq, Key: key}, nil)
}

// Unreact removes a key that this user has set, if there is one.
func (c *Client) Unreact(ctx context.Context, with Address, seq uint64, key string) error {
	return c.ask(ctx, wire.Frame{Type: wire.TypeUnreact, Kind: with.kind, To: with.to, Seq: seq, Key: key}, nil)
}

// Reactors returns up to 100 of the users who have set a key, sorted. after is the last user of the page
// before, or empty. It does not run at the same time as History.
func (c *Client) Reactors(ctx context.Context, with Address, seq uint64, key, after string) ([]string, error) {
	got, err := c.fetch(ctx, wire.Frame{Type: wire.TypeReactions, Kind: with.kind, To: with.to, Seq: seq, Key: key, Client: after}, Address{})
	if err != nil {
		return nil, err
	}
	return got.users, nil
}

// withReaction returns the reactions of a message after r. Copies of the message keep theirs.
func withReaction(before []Reaction, r *Revision) []Reaction {
	list := slices.Clone(before)
	i, found := slices.BinarySearchFunc(list, r.Key, func(have Reaction, key string) int { return cmp.Compare(have.Key, key) })
	if !found {
		list = slices.Insert(list, i, Reaction{Key: r.Key})
	}
	if r.Own {
		list[i].Own = r.Kind == Reacted
	}
	if list[i].Count = uint32(r.Count); r.Count == 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}
