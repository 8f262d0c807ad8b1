package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// membership is how far this Client has come with joining a group or a service on the present
// session. Guarded by Client.mu.
type membership struct {
	member  bool         // the node confirmed it
	asking  bool         // a join has no result yet
	waiters []chan error // capacity 1 each
}

func (m *membership) tell(err error) {
	for _, w := range m.waiters {
		w <- err
	}
	m.waiters = nil
}

// controlLocked sends a join, leave or watch frame. done gets the result, or nil if the session
// ends first. It runs with Client.mu held.
func (c *Client) controlLocked(s *session, f wire.Frame, done func(result *wire.Frame)) {
	c.counter++
	f.ID = c.counter
	c.controls[f.ID] = done
	s.out.append(&f)
	s.kickLocked()
}

// dropControlsLocked ends all control frames without a result, because their session has ended.
func (c *Client) dropControlsLocked() {
	for id, done := range c.controls {
		delete(c.controls, id)
		done(nil)
	}
}

// joinLocked sends the join frame f. refused gets the reason if the cluster refuses.
func (c *Client) joinLocked(s *session, m *membership, f wire.Frame, refused func(*wire.Error)) {
	f.Type, m.member, m.asking = wire.TypeJoin, false, true
	c.controlLocked(s, f, func(r *wire.Frame) {
		m.asking = false
		switch {
		case r == nil || r.Code == wire.Unavailable: // the next session joins again
		case r.Code == wire.Joined:
			m.member = true
			m.tell(nil)
		default:
			refused(errorOf(r))
		}
	})
}

// Join makes this Client a member of a group and returns when the cluster has recorded that. Messages to the
// group that are sent after that reach this Client. The membership survives reconnects and lasts
// until Leave. Joining again is no error.
//
// If the cluster refuses, the error wraps a *wire.Error. If the Client has ended, the error is that of Err. If ctx ends
// first, Join returns its cause, and the Client keeps trying.
func (c *Client) Join(ctx context.Context, group string) error {
	if err := wire.ToGroup.ValidateTo(group); err != nil {
		return wire.Errorf(wire.BadRequest, "group: %v", err)
	}
	if err := c.awaitWrites(); err != nil {
		return err
	}
	answer := make(chan error, 1)
	c.mu.Lock()
	switch {
	case c.ended != nil:
		defer c.mu.Unlock()
		return c.ended
	case c.groups[group] == nil && len(c.groups) >= wire.MaxGroups:
		c.mu.Unlock()
		return wire.Errorf(wire.Refused, "a client may be in %d groups at most", wire.MaxGroups)
	case c.groups[group] == nil:
		c.groups[group] = &membership{}
	}
	m := c.groups[group]
	if m.member {
		c.mu.Unlock()
		return nil
	}
	m.waiters = append(m.waiters, answer)
	if c.cur != nil && !m.asking {
		c.joinGroupLocked(c.cur, m, group)
	}
	c.mu.Unlock()
	err := c.answered(ctx, answer)
	c.mu.Lock()
	defer c.mu.Unlock()
	m.waiters = slices.DeleteFunc(m.waiters, func(w chan error) bool { return w == answer }) // OnLeft gets a later refusal
	if len(answer) > 0 {
		return <-answer
	}
	return err
}

func (c *Client) joinGroupLocked(s *session, m *membership, group string) {
	c.joinLocked(s, m, wire.Frame{To: group}, func(why *wire.Error) {
		if c.groups[group] != m {
			return
		}
		if len(m.waiters) == 0 && c.cfg.OnLeft != nil { // no call of Join returns the refusal
			c.afterResult = func() { c.cfg.OnLeft(group, why) }
		}
		c.dropGroupLocked(group, why)
	})
}

func (c *Client) dropGroupLocked(group string, err error) {
	if m := c.groups[group]; m != nil {
		delete(c.groups, group)
		m.tell(err)
	}
}

// Leave ends a membership and returns when the node has recorded that. Leaving a group that the Client is not in is no
// error. With Config.Sync, Leave does not end a persistent membership: use LeaveForGood.
func (c *Client) Leave(ctx context.Context, group string) error {
	if err := wire.ToGroup.ValidateTo(group); err != nil {
		return wire.Errorf(wire.BadRequest, "group: %v", err)
	}
	if err := c.awaitWrites(); err != nil {
		return err
	}
	answer := make(chan error, 1)
	c.mu.Lock()
	if c.ended != nil {
		defer c.mu.Unlock()
		return c.ended
	}
	c.dropGroupLocked(group, &wire.Error{Code: wire.Left, Text: "left again before it was joined"})
	if c.cur == nil {
		c.mu.Unlock()
		return nil // a Client without a session is in no group
	}
	c.controlLocked(c.cur, wire.Frame{Type: wire.TypeLeave, To: group}, func(r *wire.Frame) {
		if r != nil && r.Code != wire.Left {
			answer <- errorOf(r)
			return
		}
		answer <- nil
	})
	c.mu.Unlock()
	return c.answered(ctx, answer)
}

// Groups returns the groups that this Client is in or tries to join, in alphabetical order.
func (c *Client) Groups() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.groups))
}

func (c *Client) answered(ctx context.Context, answer chan error) error {
	select {
	case err := <-answer:
		return err
	case <-c.done:
		return c.Err()
	case <-ctx.Done():
		return fmt.Errorf("no answer yet: %w", context.Cause(ctx))
	}
}

// joinAllLocked joins all groups on a new session. Groups that the login named are joined already.
func (c *Client) joinAllLocked(s *session) {
	for _, name := range s.groups {
		if c.groups[name] == nil { // left during the login
			c.controlLocked(s, wire.Frame{Type: wire.TypeLeave, To: name}, func(*wire.Frame) {})
		}
	}
	for name, m := range c.groups {
		if m.member, m.asking = slices.Contains(s.groups, name), false; m.member {
			m.tell(nil)
		} else {
			c.joinGroupLocked(s, m, name)
		}
	}
}

// left handles the node's word that this Client is no longer in a group.
func (c *Client) left(s *session, group string, why *wire.Error) {
	c.mu.Lock()
	m := c.groups[group]
	if c.cur != s || m == nil || m.asking {
		c.mu.Unlock()
		return
	}
	c.dropGroupLocked(group, why)
	c.mu.Unlock()
	if c.cfg.OnLeft != nil {
		c.cfg.OnLeft(group, why)
	}
}

// errorOf returns the code and text of a frame as an error of its own.
func errorOf(f *wire.Frame) *wire.Error {
	return &wire.Error{Code: f.Code, Text: strings.Clone(f.Text)}
}
