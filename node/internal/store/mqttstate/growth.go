package mqttstate

// growth is what the last batch that added to a queue has found there.
type growth struct {
	tail  uint64
	grown uint64 // see session.grown
}

// Limits of Growth. A client with a longer queue is probably still busy with earlier messages.
const (
	growthSessions = 1024
	growthBytes    = 64 << 10
)

// Growth returns, by session number, the cursors that a node will probably fetch after the News for q. It leaves
// out the sessions that have not kept up.
func (l *State) Growth(q *NewsQuestion) (numbers []uint64, cursors []Cursor, err error) {
	err = l.read(func() error {
		o := l.owners[q.Owner]
		if o == nil {
			return nil
		}
		for s := range o.pending {
			grewOnce := s.before.grown <= q.Since && q.Since < s.grown
			if !grewOnce || s.Bytes > growthBytes {
				continue
			}
			if len(numbers) == growthSessions {
				break
			}
			numbers = append(numbers, s.number)
			cursors = append(cursors, Cursor{Tenant: s.Tenant, ID: s.ID, Epoch: s.Epoch, After: s.before.tail})
		}
		return nil
	})
	return numbers, cursors, err
}
