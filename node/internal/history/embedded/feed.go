package embedded

import "imroute/node/internal/history"

// feed answers a history.FeedQuery.
func (s *State) feed(q *history.FeedQuery, r *history.Reply) (err error) {
	if r.Void, err = s.skipped(q.Since); err != nil {
		return err
	}
	some, err := s.Feed(max(q.Since, s.now().first))
	if err != nil {
		return err
	}
	// An Expire may have come meanwhile. It changes this row with the others, and progress later.
	row, err := s.get([]byte{rowProgress})
	q.Fill(r, some, history.At(number(row, progressFirst)), r.At)
	return err
}

// progressFirst is the place of progress.first in its row, counted from the end.
const progressFirst = 2
