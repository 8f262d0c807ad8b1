package mqttstate

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// This file moves the messages of a share from one stored member to another: all of them when a
// session has ended, and as many as the others can take while it is absent.

const (
	// handOverDelay is how long a member may be absent and keep its messages, in milliseconds.
	handOverDelay = 5000
	// stuckPause follows a HandOver for which only outsiders were ready, in milliseconds.
	stuckPause = 1000
	// handedAtOnce bounds the places that a HandOver looks at, and the queues that it fills.
	handedAtOnce = 1024
)

// mayMove reports whether a client has left a place undone that another one may get. That excludes a
// QoS 2 message which the client may have seen. mark, sent and steps are those of its record.
func mayMove(place uint64, e *entry, mark, sent uint64, steps []Step) bool {
	if place <= mark || e.QoS == 2 && place <= sent {
		return false
	}
	i := place - mark - 1
	return i >= uint64(len(steps)) || steps[i] == Waiting
}

// movedTo returns an entry as another member gets it.
func movedTo(member *subscription, e entry) entry {
	var how mqttmsg.Match
	how.Add(member.options(), &mqttmsg.Message{QoS: e.QoS, Retain: e.Retain}, member.session.ID)
	e.QoS, e.Retain, e.IDs = how.QoS, how.Retain, how.IDs
	return e
}

// passOn gives an entry to another member of its share, if the store knows an eligible one.
func (b *batch) passOn(tenant string, e entry, among eligible) {
	x := b.tenants[tenant]
	if x == nil || x.shares[e.Share] == nil {
		return
	}
	member := x.shares[e.Share].choose(e.Size, among)
	if member == nil {
		return
	}
	b.turn(member)
	b.enqueue(member.session, movedTo(member, e))
}

// taker returns the member whose turn it is among those that are connected and have little to do, or
// nil. So a backlog goes to the members as fast as each of them works.
func (g *share) taker(among eligible) (best *subscription) {
	for sub := range g.members {
		s := sub.session
		if !s.connected() || !s.halfEmpty() || s.Tail-s.Mark >= handedAtOnce || !among.has(s) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(sub.Turn, best.Turn), cmp.Compare(s.number, best.session.number)) < 0 {
			best = sub
		}
	}
	return best
}

// backlog returns the part of an absent member's queue that a HandOver has still to look at.
func (sub *subscription) backlog() (_ span, found bool) {
	s := sub.session
	p := span{s.number, max(sub.Offered, s.Mark), min(sub.Last, s.Tail-uint64(len(s.fresh)))}
	return p, !s.connected() && p.after < p.upto
}

// Backlog is a client that needs a HandOver.
type Backlog struct {
	Client wire.ClientID
	HandOver
}

// backlogs returns one member of each share whose messages others can take now.
func (l *State) backlogs(now int64) (list []Backlog) {
	for _, x := range l.tenants {
		for _, g := range x.shares {
			if sub := g.behind(now); sub != nil && g.taker(nil) != nil && len(list) < backlogsAtOnce {
				list = append(list, Backlog{sub.session.client(), HandOver{sub.name()}})
			}
		}
	}
	return list
}

// backlogsAtOnce bounds the work of a batch.
const backlogsAtOnce = 16

// behind returns some member that has a backlog and has been absent for long enough, or nil.
func (g *share) behind(now int64) *subscription {
	for sub := range g.members {
		if _, found := sub.backlog(); found && now >= max(sub.session.Left+handOverDelay, sub.stuckUntil) {
			return sub
		}
	}
	return nil
}

// planHandOver leaves the work to finish, because later commands would not see the rows that it
// rewrites. For the same reason a batch has one HandOver for each session. s may be nil.
func (b *batch) planHandOver(s *session, c *HandOver) {
	planned := func(sub *subscription) bool { return sub.session == s }
	if s != nil && s.subscriptions[c.Subscription] != nil && !slices.ContainsFunc(b.handOvers, planned) {
		b.handOvers = append(b.handOvers, s.subscriptions[c.Subscription])
	}
}

func (b *batch) handOverAll() error {
	for _, sub := range b.handOvers {
		if sub.Share == "" || sub.QoS == 0 || sub.session.subscriptions[sub.name()] != sub {
			continue
		}
		if err := b.handOver(sub); err != nil {
			return err
		}
	}
	return nil
}

// vacated takes the place of an entry that has moved. To a Fetch it is a message of a conversation
// that is gone, because none has the position 0.
var vacated = entry{Kept: true, Expires: 1}

// handOver moves a part of a member's backlog. The mark passes the entries at the front of the queue.
// Any others are replaced in their rows.
func (b *batch) handOver(from *subscription) error {
	p, found := from.backlog()
	if !found {
		return nil
	}
	p.upto = min(p.upto, p.after+handedAtOnce)
	chunks, err := scan(b.rows, p.rows())
	if err != nil {
		return err
	}
	s := from.session
	a, _ := b.tenants[s.Tenant].filters.Get(from.indexed())
	g := a.shares[from.Share]
	b.touch(s)
	from.Offered, b.turned[from] = p.after, struct{}{}
	for _, row := range chunks {
		var chunk []entry
		if err := decode(row.Value, &chunk); err != nil {
			return err
		}
		first := lastPlace(row) + 1 - uint64(len(chunk))
		if first > from.Offered+1 { // the takers are busy
			break
		}
		changed := false
		for from.Offered < min(lastPlace(row), p.upto) && b.mayOffer(from, &chunk[from.Offered+1-first], g) {
			from.Offered++
			if e := &chunk[from.Offered-first]; b.offer(s, from.Offered, e, g) {
				*e, changed = vacated, true
			}
		}
		if changed {
			b.set(row.Key, chunk)
		}
	}
	return nil
}

// mayOffer reports whether a HandOver can go on to its next entry. One of a private group waits for a
// taker who is a member, and the writer looks again after a pause.
func (b *batch) mayOffer(from *subscription, e *entry, g *share) bool {
	s := from.session
	if g.taker(nil) == nil {
		return false
	}
	moves := e.Share == g.row && mayMove(from.Offered+1, e, s.Mark, s.Sent, s.Steps)
	if moves && e.Group != "" && g.taker(b.membersOf(e.Group)) == nil {
		from.stuckUntil = b.now + stuckPause
		return false
	}
	return true
}

// offer moves one entry if it may. It reports whether the caller must vacate its place.
func (b *batch) offer(s *session, place uint64, e *entry, g *share) (vacate bool) {
	if e.Share != g.row || !mayMove(place, e, s.Mark, s.Sent, s.Steps) {
		return false
	}
	to := g.taker(b.membersOf(e.Group))
	b.turn(to)
	b.push(to.session, movedTo(to, *e))
	if place == s.Mark+1 {
		s.advance(place)
		b.ack(s, &Ack{}) // passes the places that are done
		return false
	}
	s.Bytes -= int64(e.Size)
	b.letGo(s.Tenant, e)
	return true
}
