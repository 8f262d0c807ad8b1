package client

import (
	"context"
	"strings"

	"imroute/mesh/wire"
)

// Room has the settings and data that a back end has set for a group.
type Room struct {
	Group      string
	Data       string // the application's JSON, such as a title and a picture; empty: none
	AllHistory bool   // members can read the messages sent before they joined
	At         uint64 // of its last change, so the higher of two is the newer; 0: nothing was ever set
}

// Member is a persistent member of a group.
type Member struct {
	User string
	Read uint64 // the user has read up to this message, or has joined after it
}

// Roster returns up to 100 persistent members of a group, sorted by name. after is the last user of the
// page before, or empty. The caller must be a member, and its token must allow watching the group. Roster does not run
// at the same time as History.
func (c *Client) Roster(ctx context.Context, group, after string) ([]Member, error) {
	got, err := c.fetch(ctx, wire.Frame{Type: wire.TypeRoster, Kind: wire.ToGroup, To: group, Client: after}, Address{})
	if err != nil {
		return nil, err
	}
	return got.members, nil
}

// sawMember handles a part of the answer to Roster.
func (c *Client) sawMember(s *session, f *wire.Frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.page; p != nil && p.id == f.ID && c.cur == s {
		p.members = append(p.members, Member{User: strings.Clone(f.Client), Read: f.Read})
	}
}

// roomOf reads a room frame or the head of a list. It is zero for a direct conversation.
func roomOf(f *wire.Frame, at uint64) Room {
	if f.Kind != wire.ToGroup {
		return Room{}
	}
	return Room{Group: strings.Clone(f.To), Data: strings.Clone(f.Data), AllHistory: f.AllHistory != 0, At: at}
}

// roomChanged handles a room frame.
func (s *session) roomChanged(f *wire.Frame) {
	if follow := s.c.cfg.Sync; follow != nil && follow.OnRoom != nil {
		room := roomOf(f, f.At)
		s.report(waitingChange{call: func() { follow.OnRoom(room) }})
	}
}
