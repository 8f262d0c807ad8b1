package client

import (
	"context"

	"imroute/mesh/wire"
)

// Preferences are what this user has set for a conversation. No other user sees them. They end when
// the user leaves the group, or a user of the direct conversation is deleted.
type Preferences struct {
	With    Address
	Muted   bool   // its messages cause no push, and do not count for Client.Unread
	OwnData string // the application's, such as whether it is pinned
	// At is the number of their last change, or 0. Of two states, the one with the higher At is current.
	At uint64
}

// SetMuted stops or resumes the pushes for one of this user's conversations.
func (c *Client) SetMuted(ctx context.Context, with Address, muted bool) error {
	f := wire.Frame{Type: wire.TypePrefer, Kind: with.kind, To: with.to, SetMuted: 1}
	if muted {
		f.Muted = 1
	}
	return c.ask(ctx, f, nil)
}

// SetOwnData replaces this user's data for a conversation: up to wire.MaxOwnData bytes of UTF-8.
func (c *Client) SetOwnData(ctx context.Context, with Address, data string) error {
	return c.ask(ctx, wire.Frame{Type: wire.TypePrefer, Kind: with.kind, To: with.to, SetOwnData: 1, OwnData: data}, nil)
}

// Unread returns how many messages this user has not read, in all conversations that are not muted.
// A push has the same number for its badge. It does not run at the same time as History.
func (c *Client) Unread(ctx context.Context) (int, error) {
	got, err := c.fetch(ctx, wire.Frame{Type: wire.TypeUnread}, Address{})
	return got.count, err
}

// preferred handles a prefer frame.
func (s *session) preferred(f *wire.Frame) {
	if follow := s.c.cfg.Sync; follow != nil && follow.OnPreferences != nil {
		p := preferencesOf(f, f.At)
		s.report(waitingChange{call: func() { follow.OnPreferences(p) }})
	}
}

// preferencesOf reads a prefer frame or a head, whose preferences are those after the change at.
func preferencesOf(f *wire.Frame, at uint64) Preferences {
	return Preferences{With: conversationWith(f), Muted: f.Muted != 0, OwnData: f.OwnData, At: at}
}
