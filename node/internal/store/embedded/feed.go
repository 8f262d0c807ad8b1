package embedded

import "imroute/node/internal/store"

// feed answers a store.FeedQuery.
func (s *State) feed(q *store.FeedQuery, r *store.Reply) (err error) {
	if r.Void, err = s.skipped(q.Since); err != nil {
		return err
	}
	some, _, err := s.changesAfter(max(q.Since, s.now().first))
	some = q.UpToLimit(some)
	if err == nil { // the tail has the data that a message was sent with
		err = s.addData(some)
	}
	if err != nil {
		return err
	}
	// An Expire may have come meanwhile. It changes this row with the others, and progress later.
	row, err := s.get([]byte{rowProgress})
	q.Fill(r, some, store.At(number(row, progressFirst)), r.At)
	return err
}

func (s *State) addData(changes []store.Change) error {
	if s.now().format < store.Format7 {
		return nil
	}
	return store.AddData(func(q store.AttributesQuery) (r store.Reply, err error) {
		r.Attributes, err = s.attributesIn(q.Ranges)
		return r, err
	}, changes)
}

// progressFirst is the place of progress.first in its row, counted from the end.
const progressFirst = 2
