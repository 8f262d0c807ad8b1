package replay

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// Sync gives a session its stored changes in the order of their positions. The replay has those of the groups that sync
// does not cover, and Sync must queue them between its own. *coordinator.Reader implements it.
type Sync interface {
	// AwaitsGroups reports whether the session has yet to follow its user's persistent groups.
	AwaitsGroups() bool
	// Position returns up to where the client has the stored changes.
	Position() uint64
	// Heard returns the first message that the client got of each group that sync does not cover. It may read the
	// revisions from that one on.
	Heard() map[string]uint64
	// ExpectMerge says that the client has asked for its replay, so that Merge follows within the time of the hold.
	ExpectMerge()
	// Merge follows the end of the hold, and takes the stored changes of the replay and Heard of the former session.
	// A former holder has had the changes of such groups up to given. Merge adds what waits to the session's list.
	// The channel is closed once Sync keeps none of the changes.
	Merge(missed []*ownership.Multicast, heard map[string]uint64, given uint64) <-chan struct{}
	// DropMissed drops what is left of these changes, and reports a gap.
	DropMissed()
	// End follows when the session has ended, and has no list that collects.
	End()
}

// UseSync notes that the session gets its stored messages by sync. It follows a login with keep, and precedes each sync.
func (c *Client) UseSync(s Sync) {
	c.sync.Store(&s)
	if c.visitsGroups() { // the user may have become a persistent member only during the absence
		c.visitedAtSync.Store(true)
	}
}

// UseLateSync precedes the sync of a held id. One that is opened on demand has not announced that in its login. For such
// an id, expect makes the Sync, which then waits for Merge.
func (c *Client) UseLateSync(expect func() Sync) {
	c.releasing.Lock()
	defer c.releasing.Unlock()
	if c.syncing() != nil {
		return
	}
	c.UseSync(expect())
	if !c.returning.Load() {
		c.merge(nil, nil, 0)
	}
}

// syncing returns nil for a session that does not use sync.
func (c *Client) syncing() Sync {
	if s := c.sync.Load(); s != nil {
		return *s
	}
	return nil
}

// awaitsGroups reports whether a sync has yet to bring the session into its user's persistent groups.
func (c *Client) awaitsGroups() bool {
	s := c.syncing()
	return s != nil && s.AwaitsGroups()
}

// visitsGroups reports whether the session is in a group that sync does not cover.
func (c *Client) visitsGroups() bool {
	return slices.ContainsFunc(groupsOf(c.member), func(t wire.Topic) bool { return !c.member.Lasting(t) })
}

// merge is Sync.Merge. It returns nil if the session does not use sync.
func (c *Client) merge(missed []*ownership.Multicast, heard map[string]uint64, given uint64) <-chan struct{} {
	defer c.returning.Store(false)
	if s := c.syncing(); s != nil {
		return s.Merge(missed, heard, given)
	}
	return nil
}

// endStored follows when the session has ended, and has no list that collects. It may be repeated.
func (c *Client) endStored() {
	if !c.inboxClosed.Swap(true) {
		c.sv.cfg.Store.CloseInbox(c.member.Client())
	}
	if s := c.syncing(); s != nil {
		s.End()
	}
}
