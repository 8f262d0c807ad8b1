package client

import (
	"context"

	"imroute/mesh/wire"
)

// ListPage specifies which conversations Conversations returns.
type ListPage struct {
	Before uint64  // List.Next of the former page; 0: the first page
	Limit  int     // default 50, at most 100
	Only   Address // only this conversation, if the user is in it; zero: all
}

// List is a page of a user's conversations, the one with the latest message first.
type List struct {
	Conversations []Summary
	// Next is the Before of the next page, or 0 after the last one. Any page may be shorter than its
	// limit.
	Next uint64
}

// Summary is a conversation in a List.
type Summary struct {
	Conversation
	// LastMessage may be recalled. It is nil for a group that has no message for this user.
	LastMessage *Message
	// At orders the list. It is the At of LastMessage, or of the join.
	At uint64
	// Room is zero for a direct conversation.
	Room Room

	Preferences Preferences
}

// Conversations returns a page of this user's stored conversations, each with its last message and
// its unread count. It needs no Config.Sync. It does not run at the same time as History.
func (c *Client) Conversations(ctx context.Context, p ListPage) (List, error) {
	if p.Limit < 0 || p.Limit > maxListPage {
		return List{}, wire.Errorf(wire.BadRequest, "limit is %d: want 1 to %d, or 0 for the default", p.Limit, maxListPage)
	}
	f := wire.Frame{Type: wire.TypeList, Kind: p.Only.kind, To: p.Only.to, Before: p.Before, Limit: uint32(p.Limit)}
	got, err := c.fetch(ctx, f, Address{})
	if err != nil {
		return List{}, err
	}
	for i := range got.messages {
		if s := got.summaryOf(&got.messages[i]); s != nil {
			s.LastMessage = &got.messages[i]
		}
	}
	return List{Conversations: got.summaries, Next: got.next}, nil
}

const maxListPage = 100

// listed handles a head frame that answers a list.
func (c *Client) listed(s *session, f *wire.Frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.page; p != nil && p.id == f.ID && c.cur == s {
		p.summaries = append(p.summaries, Summary{
			Conversation: *conversationOf(f), At: f.At, Room: roomOf(f, f.RoomAt), Preferences: preferencesOf(f, f.OwnAt),
		})
	}
}

func conversationOf(head *wire.Frame) *Conversation {
	return &Conversation{With: conversationWith(head), Last: head.Seq, Read: head.Read, Seen: head.Seen, Unread: int(head.Count), First: head.First}
}

// summaryOf returns the conversation of a list whose last message is m, or nil.
func (p *page) summaryOf(m *Message) *Summary {
	for i := range p.summaries {
		if p.summaries[i].At == m.At {
			return &p.summaries[i]
		}
	}
	return nil
}

// conversationOf returns the conversation of one of the page's messages, if that is known.
func (p *page) conversationOf(m *Message) Address {
	if s := p.summaryOf(m); s != nil {
		return s.With
	}
	return p.with
}
