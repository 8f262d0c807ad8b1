package mqttstate

import (
	"cmp"
	"encoding/binary"
	"slices"

	"imroute/node/internal/base/mqttmsg"
)

// cohort has absent sessions that get a message in the same way.
type cohort struct {
	how      mqttmsg.Match
	sessions []*session
	numbers  []uint64
}

// recipients are all those of a message.
type recipients struct {
	single  []recipient // the members of shares come last
	cohorts []*cohort   // of minBroadcast sessions or more, after finishCohorts

	byMatch  map[string]*cohort // nil: no cohorts are formed
	expected int                // sessions
}

func (r *recipients) count() int {
	n := len(r.single)
	for _, c := range r.cohorts {
		n += len(c.sessions)
	}
	return n
}

// add takes a session for its own subscriptions.
func (r *recipients) add(s *session, how mqttmsg.Match) {
	if r.byMatch == nil || s.connected() || s.touched {
		r.single = append(r.single, recipient{session: s, how: how})
		return
	}
	name := appendMatch(make([]byte, 0, 16), how)
	c := r.byMatch[string(name)]
	if c == nil {
		c = &cohort{how: how}
		if len(r.byMatch) == 0 { // mostly the only one
			c.sessions, c.numbers = make([]*session, 0, r.expected), make([]uint64, 0, r.expected)
		}
		r.byMatch[string(name)] = c
	}
	c.sessions, c.numbers = append(c.sessions, s), append(c.numbers, s.number)
}

func appendMatch(b []byte, how mqttmsg.Match) []byte {
	b = append(b, how.QoS)
	for _, id := range how.IDs {
		b = binary.BigEndian.AppendUint32(b, id)
	}
	if how.Retain {
		b = append(b, 1)
	}
	return b
}

// finishCohorts dissolves the small ones, and gives the others the same order on all copies.
func (r *recipients) finishCohorts() {
	for _, c := range r.byMatch {
		if len(c.sessions) >= minBroadcast {
			slices.Sort(c.numbers)
			r.cohorts = append(r.cohorts, c)
			continue
		}
		for _, s := range c.sessions {
			r.single = append(r.single, recipient{session: s, how: c.how})
		}
	}
	slices.SortFunc(r.cohorts, func(x, y *cohort) int { return cmp.Compare(x.numbers[0], y.numbers[0]) })
}

// giveAll queues a message for its recipients, and returns how many had space.
func (b *batch) giveAll(to recipients, e entry) (queued int) {
	for _, c := range to.cohorts {
		queued += b.broadcast(c, e)
	}
	for _, r := range to.single {
		if b.give(r, e) {
			queued++
		}
	}
	return queued
}

// eachMatch calls visit once for each session with a plain subscription in some audiences. Most of the time
// goes to fetching sessions from memory, so it passes over the widest audience only once.
func eachMatch(widest *audience, others []*audience, m *mqttmsg.Message, visit func(*session, mqttmsg.Match)) {
	var matched []*session
	for _, a := range others {
		matched = a.match(matched, m)
	}
	for _, sub := range widest.plain {
		var how mqttmsg.Match
		if s := sub.session; len(matched) > 0 && s.matched {
			s.match.Add(sub.options(), m, s.ID)
		} else if how.Add(sub.options(), m, s.ID) {
			visit(s, how)
		}
	}
	for _, s := range matched {
		slices.Sort(s.match.IDs)
		visit(s, s.match)
		s.match, s.matched = mqttmsg.Match{}, false
	}
}
