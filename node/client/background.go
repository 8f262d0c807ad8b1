package client

import "imroute/mesh/wire"

// SetInBackground reports to the cluster whether the application is in the background. The Client still gets
// all messages. But if all connected devices of a user are in the background, the back end gets the
// event "kept" as if the user were away, and can wake the phone.
//
// SetInBackground does not wait. The setting survives reconnects.
func (c *Client) SetInBackground(background bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.background == background {
		return
	}
	c.background = background
	if c.cur != nil {
		c.tellBackgroundLocked(c.cur)
	}
}

func (c *Client) tellBackgroundLocked(s *session) {
	f := wire.Frame{Type: wire.TypePing, Foreground: 1}
	if c.background {
		f = wire.Frame{Type: wire.TypePing, Background: 1}
	}
	s.out.append(&f)
	s.kickLocked()
}
