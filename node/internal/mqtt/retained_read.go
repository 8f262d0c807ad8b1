package mqtt

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/persist"
)

// Limits of the other filters in one read of retained messages.
const (
	maxReadAhead      = 1000
	maxReadAheadBytes = 128 << 10
)

// nextPage returns the next page of the first scan, from the last read or from a new one.
func (c *conn) nextPage(s *scan) (persist.Page, *wire.Error) {
	c.mu.Lock()
	page, found := c.scanner.ahead[s]
	if found {
		delete(c.scanner.ahead, s)
		c.mu.Unlock()
		return page, nil
	}
	others := c.scanner.beginReadLocked()
	c.mu.Unlock()

	page, why := c.readRetained(s, others)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.scanner.ahead = make(map[*scan]persist.Page, len(page.Others))
	for i, first := range page.Others {
		c.scanner.ahead[others[i]] = first
		if !others[i].placed {
			c.placeLocked(others[i], first.At)
		}
	}
	return page, why
}

// beginReadLocked prepares a read for the first scan, and returns the scans that may share it.
func (s *scanner) beginReadLocked() (others []*scan) {
	s.ahead = nil
	if s.live == nil || s.grown || s.outdated || len(s.live) >= maxLive/2 {
		s.live, s.grown, s.outdated = map[string]uint64{}, false, false
	}
	if s.scans[0].next != "" { // it will probably fill the reply again
		return nil
	}
	bytes := 0
	for _, other := range s.scans[1:] {
		bytes += len(other.sub.Filter)
		if len(others) == maxReadAhead || bytes > maxReadAheadBytes || other.sub.unqueued != 0 { // see recordQueued
			break
		}
		others = append(others, other)
	}
	return others
}

// readRetained reads the next page of a scan. The first read gives it and its peers their position.
func (c *conn) readRetained(s *scan, others []*scan) (page persist.Page, why *wire.Error) {
	var unplaced []*scan
	if !s.placed {
		unplaced, s.peers = append([]*scan{s}, s.peers...), nil
	}
	c.mu.Lock()
	for _, u := range unplaced { // the read may miss what is stored from now on
		u.sub.retainedAt = 0
	}
	changes := c.out.horizon.changes
	c.mu.Unlock()
	filters := make([]string, len(others))
	for i, other := range others {
		filters[i] = other.sub.Filter
	}
	why = c.inStore(func(ctx context.Context) (err error) {
		page, err = c.server.Store.RetainedAhead(ctx, c.host.Client(), s.sub.Filter, s.next, filters)
		return err
	})
	if why != nil && why != persist.ErrOutage {
		return page, wire.Errorf(why.Code, "the retained messages cannot be read: %s", why.Text)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if why == nil {
		c.out.horizon.recordRead(changes, page.At)
	}
	for _, u := range unplaced {
		if why == nil {
			c.placeLocked(u, page.At)
		} else {
			u.late = true
		}
	}
	return page, why
}
