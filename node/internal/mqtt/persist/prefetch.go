package persist

import (
	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
)

// prefetched comes with news, and has the new places of some queues. It spares the fetch of each session
// that has all earlier places.
type prefetched struct {
	Sessions []uint64           `cbor:"1,keyasint"` // their numbers, one for each part
	Epochs   []wire.Epoch       `cbor:"2,keyasint"` // likewise
	Fetched  *mqttstate.Fetched `cbor:"3,keyasint"`
}

// maxPrefetchNews keeps news with messages within the size of a reply.
const maxPrefetchNews = 4096

// prefetch returns what goes with news, or nil. It ignores errors, because the node's fetch meets them again.
func prefetch(l *mqttstate.State, rows mqttstate.Rows, q *mqttstate.NewsQuestion, n *mqttstate.News) *prefetched {
	if len(n.Sessions) == 0 || len(n.Sessions) > maxPrefetchNews {
		return nil
	}
	numbers, cursors, err := l.Growth(q)
	if err != nil || len(cursors) == 0 {
		return nil
	}
	fetched, err := l.Fetch(rows, cursors)
	if err != nil {
		return nil
	}
	p := &prefetched{Sessions: numbers, Fetched: fetched}
	for _, c := range cursors {
		p.Epochs = append(p.Epochs, c.Epoch)
	}
	return p
}

// takeNews serves the sessions that a reply names. withdrawals is Store.withdrawals before the question.
func (st *Store) takeNews(r *reply, withdrawals uint64) {
	serve := r.Prefetched.server(st, withdrawals)
	for _, s := range st.named(&r.News) {
		serve(s)
	}
}

// server returns a function that gives a session its part, or else makes it fetch. p may be nil.
func (p *prefetched) server(st *Store, withdrawals uint64) func(*Session) {
	if p == nil || len(p.Epochs) != len(p.Sessions) {
		return (*Session).wake
	}
	messages, err := st.decodeFetched(p.Fetched, len(p.Sessions))
	if err != nil {
		return (*Session).wake
	}
	places := make(map[uint64]int, len(p.Sessions))
	for i, number := range p.Sessions {
		places[number] = i
	}
	return func(s *Session) {
		i, found := places[s.number]
		if found && p.Epochs[i] == s.epoch && s.adopt(&p.Fetched.Parts[i], withdrawals) {
			s.take(&p.Fetched.Parts[i], messages)
		} else {
			s.wake()
		}
	}
}

// adopt begins a fetch whose result is part, unless a fetch of the session's own might bring something else.
func (s *Session) adopt(part *mqttstate.Part, withdrawals uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	idle := s.started && s.persistent && !s.closed && !s.fetching
	follows := part.After == s.fetched && part.Tail > s.tail && part.Reach == part.Tail
	if !idle || !follows || s.st.withdrawals.Load() != withdrawals {
		return false
	}
	s.fetching, s.again, s.withdrawn = true, false, nil
	return true
}
