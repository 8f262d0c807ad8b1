package embedded

import "imroute/node/internal/history"

// feed answers a history.FeedQuery.
func (s *State) feed(q *history.FeedQuery, r *history.Reply) (err error) {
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
	q.Fill(r, some, history.At(number(row, progressFirst)), r.At)
	return err
}

func (s *State) addData(changes []history.Change) error {
	if s.now().format < history.Format7 {
		return nil
	}
	return history.AddData(func(q history.NotesQuery) (r history.Reply, err error) {
		r.Notes, err = s.notesIn(q.Ranges)
		return r, err
	}, changes)
}

// progressFirst is the place of progress.first in its row, counted from the end.
const progressFirst = 2
