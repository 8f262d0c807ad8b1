package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
)

// Members is what WatchGroup reports: users who are in a group now, and users who are no longer. A
// user with several devices is one member.
type Members struct{ Joined, Left []string }

// roomWatch is a call of WatchGroup. Client.mu guards the fields behind wake.
type roomWatch struct {
	wake chan struct{}       // capacity 1: there is news
	now  map[string]struct{} // as the node tells; nil: nothing yet
	next map[string]struct{} // a new list that is not complete; nil: none
	err  error               // the cluster refused
}

// WatchGroup reports to f who is in a group, and then who joins and leaves. The first call has all
// members, and may have none. Watching does not make this Client a member. WatchGroup returns when
// ctx ends (with the cause), when the Client ends, or when the cluster refuses. A Client can have only one watch of a
// group at a time.
//
// f runs on the caller's goroutine. Changes during f are combined in the next call. After a
// reconnect, f gets the difference to what it knows.
func (c *Client) WatchGroup(ctx context.Context, group string, f func(Members)) error {
	if err := wire.ToGroup.ValidateTo(group); err != nil {
		return wire.Errorf(wire.BadRequest, "watch: %v", err)
	}
	w := &roomWatch{wake: make(chan struct{}, 1)}
	c.mu.Lock()
	if c.ended != nil || c.rooms[group] != nil {
		defer c.mu.Unlock()
		return cmp.Or(c.ended, error(wire.Errorf(wire.BadRequest, "this client watches group %q already", group)))
	}
	c.rooms[group] = w
	c.watchRoomLocked(group, w)
	c.mu.Unlock()
	defer c.unwatchRoom(group)
	var told map[string]struct{}
	for {
		if err := c.awaitNews(ctx, w.wake); err != nil {
			return err
		}
		c.mu.Lock()
		now, err := maps.Clone(w.now), w.err
		c.mu.Unlock()
		if err != nil {
			return err
		}
		if m := (Members{without(now, told), without(told, now)}); told == nil || len(m.Joined)+len(m.Left) > 0 {
			told = now
			f(m)
		}
	}
}

// without returns what is in a and not in b, in order.
func without(a, b map[string]struct{}) (out []string) {
	for user := range a {
		if _, in := b[user]; !in {
			out = append(out, user)
		}
	}
	slices.Sort(out)
	return out
}

// watchRoomLocked asks the node for the members of a group, if there is a session.
func (c *Client) watchRoomLocked(group string, w *roomWatch) {
	if c.cur == nil {
		return
	}
	c.controlLocked(c.cur, wire.Frame{Type: wire.TypeWatch, Kind: wire.ToGroup, To: group}, func(r *wire.Frame) {
		if r != nil && r.Code != wire.OK {
			w.err = fmt.Errorf("watch: %w", errorOf(r))
			work.Wake(w.wake)
		}
	})
}

func (c *Client) unwatchRoom(group string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if delete(c.rooms, group); c.cur != nil && c.ended == nil {
		c.controlLocked(c.cur, wire.Frame{Type: wire.TypeUnwatch, Kind: wire.ToGroup, To: group}, func(*wire.Frame) {})
	}
}

// sawMembers handles a members frame. A new list counts once it is complete.
func (c *Client) sawMembers(s *session, f *wire.Frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.rooms[f.To]
	if w == nil || c.cur != s {
		return // the next session begins with a new list
	}
	if f.Code != wire.None { // the node has ended the watch
		w.err = fmt.Errorf("watch: %w", errorOf(f))
		work.Wake(w.wake)
		return
	}
	if f.Seq == 1 {
		w.next = map[string]struct{}{}
	}
	list := w.next
	if list == nil {
		list = w.now
	}
	if list == nil {
		return // from an earlier watch
	}
	for _, user := range f.IDs {
		list[user] = struct{}{}
	}
	for _, user := range f.Left {
		delete(list, user)
	}
	if f.Count == 0 {
		w.now, w.next = list, nil
		work.Wake(w.wake)
	}
}
