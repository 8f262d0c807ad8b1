package persist

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// A node asks the writer two things for all its sessions together: whose queues have grown, and what
// follows the places that they have. Neither question leaves anything behind at the writer, so the next
// writer answers them just as well.

// Start records that the client is welcome, and begins to give the queue to the Receiver.
func (s *Session) Start() {
	s.mu.Lock()
	s.started = true
	s.mu.Unlock()
	st := s.st
	st.mu.Lock()
	if !s.isClosed() {
		st.sessions[s.number] = s
		st.listening = st.listening || st.group.Go(st.listen)
	}
	st.mu.Unlock()
	s.wake()
}

func (st *Store) forget(s *Session) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.sessions[s.number] == s {
		delete(st.sessions, s.number)
	}
}

// listen wakes the sessions whose queues grow, as long as the node has some.
func (st *Store) listen() {
	q := mqttstate.NewsQuestion{Owner: mqttstate.Owner{Node: st.cfg.Self}}
	for st.listens() {
		if now := st.cfg.Cluster.Incarnation(); now != q.Owner.Incarnation {
			q.Owner.Incarnation, q.Since = now, 0
		}
		withdrawals := st.withdrawals.Load()
		r, err := st.askOnce(st.ctx, &question{News: &q, Prefetch: true})
		if err != nil {
			clock.Sleep(st.ctx, writerPause)
			continue
		}
		q.Since, q.Copy = r.News.Now, r.News.Copy
		st.recordRestore(r.Restored)
		st.takeNews(r, withdrawals)
	}
}

// writerPause follows a question that no writer has answered.
const writerPause = 50 * time.Millisecond

func (st *Store) listens() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.listening = len(st.sessions) > 0 && st.ctx.Err() == nil
	return st.listening
}

func (st *Store) named(n *mqttstate.News) (sessions []*Session) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if n.All {
		return slices.Collect(maps.Values(st.sessions))
	}
	for _, number := range n.Sessions {
		if s := st.sessions[number]; s != nil {
			sessions = append(sessions, s)
		}
	}
	return sessions
}

func (s *Session) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fetchLocked()
}

// fetchLocked schedules a fetch from the session's queue. If one is running, another follows it.
func (s *Session) fetchLocked() {
	switch {
	case s.closed, !s.persistent, !s.started:
	case s.fetching:
		s.again = true
	default:
		s.fetching = s.st.fetches.Add(s) == nil
	}
}

// cursor begins a fetch.
func (s *Session) cursor() mqttstate.Cursor {
	s.behind.ask()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.again, s.withdrawn = false, nil
	return mqttstate.Cursor{Tenant: s.client.Tenant, ID: s.client.ID, Epoch: s.epoch, After: s.fetched}
}

// rest ends a fetch. With more, the store is known to have further places.
func (s *Session) rest(more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fetching = false
	if more || s.again {
		s.fetchLocked()
	}
}

// fetch gives each session the next part of its queue.
func (st *Store) fetch(sessions []*Session) {
	q := &question{Fetch: make([]mqttstate.Cursor, len(sessions))}
	for i, s := range sessions {
		q.Fetch[i] = s.cursor()
	}
	r, err := st.askOnce(st.ctx, q)
	var messages []*mqttmsg.Message
	if err == nil {
		messages, err = st.decodeFetched(r.Fetch, len(sessions))
	}
	if errors.Is(err, mqttstate.ErrDamaged) {
		st.log.Write(slog.LevelError, "fetch", "the queue of an MQTT session cannot be read; trying again", "err", err)
	}
	if err != nil {
		goesOn := clock.Sleep(st.ctx, writerPause)
		for _, s := range sessions {
			s.behind.giveUp()
			s.rest(goesOn)
		}
		return
	}
	for i, s := range sessions {
		s.take(&r.Fetch.Parts[i], messages)
	}
}

// decodeFetched checks a reply, and returns its messages. Those that are gone are nil.
func (st *Store) decodeFetched(f *mqttstate.Fetched, parts int) (messages []*mqttmsg.Message, err error) {
	if f == nil || len(f.Parts) != parts {
		return nil, mqttstate.ErrDamaged
	}
	messages = make([]*mqttmsg.Message, len(f.Messages))
	for i := range messages {
		if messages[i], err = mqttstate.MessageOf(&f.Messages[i], st.corrections()); err != nil {
			return nil, err
		}
	}
	for _, part := range f.Parts {
		for _, item := range part.Items {
			if item.Step == mqttstate.Waiting && (item.Message < 0 || item.Message >= len(messages)) {
				return nil, mqttstate.ErrDamaged
			}
		}
	}
	return messages, nil
}

// delivery is a place on its way to the Receiver.
type delivery struct {
	mqttstate.Item
	place    uint64
	tail     uint64           // of the queue
	message  *mqttmsg.Message // nil: the client does not get it
	withheld string           // the topic of a message that the policy has taken away
}

func (d *delivery) withhold() { d.withheld, d.message = d.message.Topic, nil }

// position returns that of the message among those of the MQTT state, or 0. Conversations have other numbers.
func (d *delivery) position() uint64 {
	if d.message == nil || d.message.Sender != 0 {
		return 0
	}
	return d.message.At
}

// take delivers a part of the queue. Whatever must wait goes on in a goroutine of the session's own.
func (s *Session) take(part *mqttstate.Part, messages []*mqttmsg.Message) {
	if part.Lost {
		s.lost(errLost)
		return
	}
	s.mu.Lock()
	s.fetched, s.tail = part.After, part.Tail
	s.mu.Unlock()
	s.behind.reach(part.After, part.Tail, 0)
	list, private := make([]delivery, len(part.Items)), false
	for i, item := range part.Items {
		d := delivery{Item: item, place: part.After + 1 + uint64(i), tail: part.Tail}
		if item.Step == mqttstate.Waiting {
			d.message = messages[item.Message]
		}
		list[i], private = d, private || d.message != nil && s.st.cfg.Policy.ForMembers(s.client.Tenant, d.message.Topic)
	}
	more := part.After+uint64(len(list)) < part.Reach
	if !private {
		list = s.deliver(list)
	}
	if len(list) == 0 {
		s.rest(more)
		return
	}
	s.st.group.Go(func() {
		s.deliverSlowly(list)
		s.rest(more)
	})
}

// deliverSlowly returns when the Receiver has taken everything, or the session has ended.
func (s *Session) deliverSlowly(list []delivery) {
	ctx := s.st.ctx
	for len(list) > 0 && ctx.Err() == nil && !s.isClosed() {
		if s.withhold(list) != nil {
			clock.Sleep(ctx, retryPause)
			continue
		}
		list = s.deliver(list)
		if len(list) == 0 {
			return
		}
		select {
		case <-s.to.Drained():
		case <-ctx.Done():
		case <-time.After(time.Second): // the session may have ended
		}
	}
}

// withhold takes away the messages of private groups in which the client is no member.
func (s *Session) withhold(list []delivery) error {
	known := memberships{}
	for i := range list {
		if list[i].message == nil {
			continue
		}
		may, err := s.st.mayRead(s.st.ctx, s.client, list[i].message.Topic, known)
		if err != nil {
			return err
		}
		if !may {
			list[i].withhold()
		}
	}
	return nil
}

// deliver returns what the Receiver has no space for.
func (s *Session) deliver(list []delivery) []delivery {
	s.handing.Lock()
	defer s.handing.Unlock()
	s.dropWithdrawn(list)
	now := s.st.now()
	for i := range list {
		d := &list[i]
		at := d.position()
		s.behind.reach(d.place-1, d.tail, max(at, 1)-1)
		if d.message != nil && s.to.Withholds(d.message) {
			d.withhold()
		}
		if !s.takeOff(d, now) {
			s.behind.reach(d.place, d.tail, at)
			continue
		}
		var taken bool
		if d.message == nil {
			taken = s.to.Released(packetID(d.place))
		} else {
			taken = s.to.Stored(d.message, mqttmsg.Match{QoS: d.QoS, Retain: d.Retain, IDs: d.IDs}, packetID(d.place), d.place <= s.seen)
		}
		if !taken {
			s.mu.Lock()
			s.fetched = d.place - 1
			delete(s.flights, packetID(d.place))
			s.mu.Unlock()
			return list[i:]
		}
		s.behind.reach(d.place, d.tail, at)
	}
	return nil
}

// takeOff records a place as dealt with, and reports whether the client must get something for it. That is
// its message, or without one a PUBREL: the client may hold the packet id of a QoS 2 message that is gone.
func (s *Session) takeOff(d *delivery, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	s.fetched = d.place
	begun := d.place <= s.seen
	if d.message != nil && !begun && d.message.Expired(now) {
		d.message = nil
	}
	switch {
	case d.Step == mqttstate.Done:
		return false
	case d.Step == mqttstate.Waiting && d.message == nil && !(begun && d.QoS == 2):
		s.declineLocked(d.place, d.Shared && d.withheld != "", d.withheld)
		return false
	}
	if s.flights == nil {
		s.flights = map[uint16]flight{}
	}
	f := flight{d.place, d.QoS, d.Shared, s.follow(d.message)}
	s.flights[packetID(d.place)] = f
	s.traceEvent(f, admin.TraceQueued)
	return true
}
