package mqtt

import (
	"math"
	"slices"
	"strings"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/persist"
)

// A subscription is live before its retained messages are read, so it misses none. The first read
// gives a position in the store. Messages up to there come as retained ones, and later ones live.
// See subscription.leavesToScan for the exceptions.
//
// As many as fit are queued before the client's next packet takes effect. Another goroutine queues the
// others as the client makes space. A read also brings the first pages of the subscriptions that come next.

// scanner sends the retained messages of a connection's subscriptions. It holds one reply of the store at a time.
type scanner struct {
	running sync.WaitGroup

	// Guarded by conn.mu.
	scans []*scan // the first is in progress
	// A message on a page is void if a later one of its topic comes live. live has those that came
	// since the read began or longer, and due the messages of the page that are not queued yet.
	live map[string]uint64
	due  map[string]*delivery
	// outdated says that a user was deleted since live began.
	outdated bool
	// grown says that scans were added since then. What came live before a subscription does not count for it.
	grown bool
	ahead map[*scan]persist.Page // first pages that came with the last read
}

// notReadYet is subscription.retainedAt of a new subscription before its first read, which will cover
// every message that is stored by then. So none of them comes both live and as a retained one.
const notReadYet = math.MaxUint64

// maxLive limits scanner.live. Beyond it the page is read again.
const maxLive = 4096

// scan is the progress of one subscription. It belongs to the goroutine that serves it.
type scan struct {
	sub  *subscription
	page []*delivery // what is left of it
	next string      // where the next page begins
	last bool        // there is none

	at     uint64 // the position of the first read
	placed bool   // at is set
	late   bool   // an outage has put that read off until after SUBACK

	peers []*scan // began with this one, and take their position from its first read
}

// placeLocked records the position of the first read. After SUBACK the client is promised every message, and
// not only the last one of each topic, so a late read stands in for no live message. An older value may
// follow either kind of read.
func (c *conn) placeLocked(s *scan, at uint64) {
	s.at, s.placed = at, true
	c.out.horizon.readAt = max(c.out.horizon.readAt, at)
	if !s.late {
		s.sub.retainedAt = at
	}
}

// recordLiveLocked records a message with the retain flag that the client gets live.
func (s *scanner) recordLiveLocked(m *mqttmsg.Message) {
	if s.live != nil && len(s.live) < maxLive {
		s.live[strings.Clone(m.Topic)] = max(s.live[m.Topic], m.At)
	}
	if d := s.due[m.Topic]; d != nil && d.m.At <= m.At {
		d.void = true
	}
}

// recordQueued is recordLiveLocked for a message from the session's queue. It matters only to a scan that
// stands in for that queue.
func (c *conn) recordQueued(m *mqttmsg.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.scanner == nil || len(c.scanner.scans) == 0 {
		return
	}
	if unqueued := c.scanner.scans[0].sub.unqueued; unqueued != 0 && m.At > unqueued {
		c.scanner.recordLiveLocked(m)
	}
}

// sendRetained begins to send the retained messages of the attempts that have succeeded.
func (c *conn) sendRetained(attempts []*attempt) *wire.Error {
	scans, busy := c.newScans(attempts)
	if len(scans) == 0 {
		return nil
	}
	if busy { // the subscriptions need their position now
		if _, why := c.readRetained(scans[0], nil); why != nil && why != persist.ErrOutage {
			return why
		}
	}
	if !c.addScans(scans) {
		return nil
	}
	for next := scans[0]; next != nil; next = c.nextScan() {
		done, why := c.advance(next)
		if why != nil && why != persist.ErrOutage {
			return why
		}
		if !done {
			c.scanner.running.Go(func() { c.serveScans(next) })
			break
		}
	}
	return nil
}

// newScans also reports whether earlier scans are still in progress.
func (c *conn) newScans(attempts []*attempt) (scans []*scan, busy bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range attempts {
		if a.why != nil || !a.retained {
			continue
		}
		// A later attempt may have replaced a.sub. The scan still belongs to a.sub, whose options decided
		// what the store has queued.
		if present := c.subs.get(a.sub.Filter); present != nil {
			present.scanOwner = a.sub
			scans = append(scans, &scan{sub: a.sub})
		}
	}
	scans = slices.DeleteFunc(scans, c.outdatedLocked)
	if len(scans) == 0 {
		return nil, false
	}
	scans[0].peers = scans[1:]
	if c.scanner == nil {
		c.scanner = &scanner{}
	}
	return scans, len(c.scanner.scans) > 0
}

// addScans reports whether these are the only scans, which the caller must then serve. It drops waiting
// scans that are outdated, so that they cannot pile up.
func (c *conn) addScans(added []*scan) (only bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	scans := c.scanner.scans
	if len(scans) > 2*c.subs.plain.Len() {
		scans = append(scans[:1], slices.DeleteFunc(scans[1:], c.outdatedLocked)...)
	}
	c.scanner.scans, c.scanner.grown = append(scans, added...), true
	return len(scans) == 0
}

// outdatedLocked reports whether the client has unsubscribed, or has asked for the retained messages again.
func (c *conn) outdatedLocked(s *scan) bool {
	sub := c.subs.get(s.sub.Filter)
	return sub == nil || sub.scanOwner != s.sub
}

// nextScan ends the first scan, and returns the following one or nil.
func (c *conn) nextScan() *scan {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.scanner
	s.scans[0], s.due = nil, nil
	if s.scans = s.scans[1:]; len(s.scans) == 0 {
		s.scans, s.live, s.ahead = nil, nil, nil
		return nil
	}
	return s.scans[0]
}

// serveScans finishes s and all scans after it.
func (c *conn) serveScans(s *scan) {
	for s != nil && c.host.CloseCode() == wire.None {
		done, why := c.advance(s)
		switch {
		case why == persist.ErrOutage: // live messages go on meanwhile
			c.server.Store.AwaitStore(c.host.Fenced())
		case why != nil:
			c.host.Close(why.Code, why.Text)
		case done:
			s = c.nextScan()
		default:
			<-c.host.Drained()
		}
	}
}

// stopScanner waits for the goroutine of a session that is fenced.
func (c *conn) stopScanner() {
	if c.scanner != nil {
		c.scanner.running.Wait()
	}
}

// advance queues messages until the scan is done or the queue is full.
func (c *conn) advance(s *scan) (done bool, why *wire.Error) {
	for {
		c.mu.Lock()
		outdated := c.outdatedLocked(s)
		c.mu.Unlock()
		switch {
		case outdated, len(s.page) == 0 && s.last:
			return true, nil
		case len(s.page) == 0:
			if why := c.turnPage(s); why != nil {
				return false, why
			}
			continue
		}
		d := s.page[0]
		if code := d.post(); code != wire.None {
			return code != wire.Overloaded, nil
		}
		s.page = s.page[1:]
		c.mu.Lock()
		delete(c.scanner.due, d.m.Topic)
		c.mu.Unlock()
	}
}

// turnPage reads the next page of the first scan. It may have to be called again.
func (c *conn) turnPage(s *scan) *wire.Error {
	page, why := c.nextPage(s)
	own := c.host.Client().ID
	c.mu.Lock()
	defer c.mu.Unlock()
	live := c.scanner.live
	if why != nil || len(live) >= maxLive || c.scanner.outdated {
		c.scanner.live, c.scanner.ahead = nil, nil
		return why
	}
	s.next, s.last = page.Next, page.Next == ""
	c.scanner.due = make(map[string]*delivery, len(page.Messages))
	present := c.subs.get(s.sub.Filter) // it may have replaced s.sub
	if present == nil {
		return nil
	}
	for _, m := range page.Messages {
		var asked mqttmsg.Match // by which the store has queued the message or not
		if !c.mayReceive(m.Topic) || !asked.Add(&s.sub.Subscription, m, own) {
			continue
		}
		d := &delivery{c: c, m: m, scanned: true}
		wanted := m.At <= s.at && m.At > live[m.Topic] && d.how.Add(&present.Subscription, m, own)
		queued := m.At > s.sub.unqueued && c.comesFromStoreLocked(m, asked)
		if wanted && !queued {
			d.how.Retain = true
			d.how.QoS = min(d.how.QoS, asked.QoS) // the store cannot send again what it has not queued
			s.page = append(s.page, d)
			c.scanner.due[m.Topic] = d
		}
		if wanted && !queued && c.persistent { // it passes older ones in the queue
			c.server.latest.record(c.host.Client().Tenant, m, besideQueue)
		}
	}
	return nil
}
