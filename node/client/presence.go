package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
)

// Presence reports whether a client is online.
type Presence struct {
	Client string
	Online bool
	Node   string     // where, if online
	Epoch  wire.Epoch // rises with each session. Offline: of the last session, 0 if not known
	Since  time.Time  // when the session began, if online; zero if not known
	// LastSeen is when a user who is offline was last connected. It is zero unless the nodes run with --last-seen.
	LastSeen time.Time
}

// watch is one call of Watch or WatchFriends. Client.mu guards the fields behind wake.
type watch struct {
	ids  []string // sorted
	list string
	told map[string]Presence // owned by the goroutine that called
	wake chan struct{}       // capacity 1

	changed   []Presence // not reported yet; the last state of each id
	unblocked []string   // ids among changed whose offline state came from a block that has ended
	err       error      // the cluster refused
}

// Watch reports to f which of ids are online: first the present state of each, then every change.
// It returns when ctx ends (with the cause), when the Client ends, or when the cluster refuses. An
// id without "/" stands for all devices of that user, who is online if any device is. Watch
// survives reconnects.
//
// f runs on the caller's goroutine. The states of one id come in order: epochs never fall, and an
// online state never follows the offline state of its epoch, unless a block has ended. If an id
// changes several times while f runs, f gets the latest state only.
// All calls together may watch wire.MaxWatches ids.
func (c *Client) Watch(ctx context.Context, ids []string, f func(Presence)) error {
	for _, id := range ids {
		if err := (wire.ClientID{ID: id}).Validate(); err != nil {
			return wire.Errorf(wire.BadRequest, "watch: %v", err)
		}
	}
	ids = slices.Clone(ids)
	slices.Sort(ids)
	if ids = slices.Compact(ids); len(ids) == 0 || len(ids) > wire.MaxWatches {
		return wire.Errorf(wire.BadRequest, "watch: %d ids: want 1 to %d", len(ids), wire.MaxWatches)
	}
	return c.watch(ctx, &watch{ids: ids}, f)
}

// WatchFriends is Watch for the friends of this client. The cluster asks its friend source for them
// when the watch begins and after each reconnect.
func (c *Client) WatchFriends(ctx context.Context, f func(Presence)) error {
	return c.watch(ctx, &watch{list: wire.FriendsList}, f)
}

func (c *Client) watch(ctx context.Context, w *watch, f func(Presence)) error {
	w.wake, w.told = make(chan struct{}, 1), map[string]Presence{}
	c.mu.Lock()
	if c.ended != nil {
		defer c.mu.Unlock()
		return c.ended
	}
	c.watches[w] = struct{}{}
	if c.cur != nil {
		c.watchLocked(c.cur, w)
	}
	c.mu.Unlock()
	defer c.unwatch(w)
	for {
		if err := c.awaitNews(ctx, w.wake); err != nil {
			return err
		}
		c.mu.Lock()
		changed, err := w.changed, w.err
		for _, id := range w.unblocked {
			if !w.told[id].Online {
				delete(w.told, id)
			}
		}
		w.changed, w.unblocked = nil, nil
		c.mu.Unlock()
		for _, p := range changed {
			if w.news(&p) {
				f(p)
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
		}
		if err != nil {
			return err
		}
	}
}

// awaitNews returns nil when wake has a token.
func (c *Client) awaitNews(ctx context.Context, wake <-chan struct{}) error {
	select {
	case <-wake:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-c.done:
		return c.Err()
	}
}

// news reports whether a state adds anything to the last one, and completes p.
func (w *watch) news(p *Presence) bool {
	last, known := w.told[p.Client]
	switch {
	case !known:
	case p.Online && (p.Epoch < last.Epoch || p.Epoch == last.Epoch && !last.Online):
		return false // from a node that lags behind
	case p.Online:
		if last.Online && p.Epoch == last.Epoch && p.Node == last.Node && (p.Since.IsZero() || p.Since.Equal(last.Since) || !last.Since.IsZero()) {
			return false
		}
	case !last.Online && p.LastSeen.After(last.LastSeen):
		p.Epoch = max(p.Epoch, last.Epoch)
	case !last.Online, p.Epoch != 0 && p.Epoch < last.Epoch:
		return false
	default:
		p.Epoch = max(p.Epoch, last.Epoch)
	}
	w.told[p.Client] = *p
	return true
}

// watchLocked asks the node for the states that w wants.
func (c *Client) watchLocked(s *session, w *watch) {
	told := func(f *wire.Frame) {
		if f != nil && f.Code != wire.OK {
			w.err = fmt.Errorf("watch: %w", errorOf(f))
			work.Wake(w.wake)
		}
	}
	if w.list != "" {
		c.controlLocked(s, wire.Frame{Type: wire.TypeWatch, To: w.list}, told)
	}
	c.controlIDsLocked(s, wire.TypeWatch, w.ids, told)
}

// controlIDsLocked sends as many control frames as the ids need.
func (c *Client) controlIDsLocked(s *session, what wire.Type, ids []string, told func(*wire.Frame)) {
	for len(ids) > 0 {
		n := wire.WatchIDs(ids)
		c.controlLocked(s, wire.Frame{Type: what, IDs: ids[:n]}, told)
		ids = ids[n:]
	}
}

// unwatch ends w and tells the node which ids nobody watches any more.
func (c *Client) unwatch(w *watch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.watches, w)
	if c.cur == nil || c.ended != nil {
		return
	}
	watched := map[string]bool{}
	for other := range c.watches {
		if other.list != "" {
			return // a friend may be among the ids; the others stay watched until the session ends
		}
		for _, id := range other.ids {
			watched[id] = true
		}
	}
	ignore := func(*wire.Frame) {}
	if w.list != "" {
		c.controlLocked(c.cur, wire.Frame{Type: wire.TypeUnwatch, To: w.list}, ignore)
		// That ended the watches of friends by name as well.
		c.controlIDsLocked(c.cur, wire.TypeWatch, slices.Sorted(maps.Keys(watched)), ignore)
	}
	gone := slices.DeleteFunc(w.ids, func(id string) bool { return watched[id] })
	c.controlIDsLocked(c.cur, wire.TypeUnwatch, gone, ignore)
}

// saw handles a presence frame.
func (c *Client) saw(s *session, f *wire.Frame) {
	p := Presence{Client: strings.Clone(f.Client), Online: f.Online != 0, Node: strings.Clone(f.Node), Epoch: f.Epoch}
	if f.LastSeen != 0 {
		p.LastSeen = time.UnixMilli(int64(f.LastSeen))
	}
	if f.Since != 0 {
		p.Since = time.UnixMilli(int64(f.Since))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cur != s {
		return // the next session reports all states again
	}
	for w := range c.watches {
		if _, named := slices.BinarySearch(w.ids, p.Client); !named && (f.To == "" || w.list == "") {
			continue
		}
		if f.First != 0 && !slices.Contains(w.unblocked, p.Client) {
			w.unblocked = append(w.unblocked, p.Client)
		}
		if i := slices.IndexFunc(w.changed, func(old Presence) bool { return old.Client == p.Client }); i >= 0 {
			w.changed[i] = p
		} else {
			w.changed = append(w.changed, p)
		}
		work.Wake(w.wake)
	}
}
