package embedded

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
)

// senderValue is the row of a sender. Format 3 puts the time of its message in front.
func (b *batch) senderValue(l store.Latest) []byte {
	if b.format < store.Format3 {
		return numbers(l.ID, uint64(l.At))
	}
	return numbers(uint64(b.Time.UnixMilli()), l.ID, uint64(l.At))
}

// Retire implements store.Upkeep. It keeps the row of a sender that has stored a message since the search.
func (b *batch) Retire(r store.Retirement) error {
	l, err := b.s.latest(r.Sender)
	if err == nil && l.ID == r.ID {
		b.delete(key(rowSender, nil, r.Sender))
		b.s.senders.Put(r.Sender, store.Latest{})
	}
	return err
}

// IdleSenders looks at up to MaxOutdated senders, beginning with from. It finds none before an
// Upgrade.
func (g *Group) IdleSenders(_ context.Context, now time.Time, from uint64) (page store.IdleSenders, err error) {
	if err := g.machine.enter(); err != nil {
		return page, err
	}
	defer g.machine.leave(&err)
	return g.machine.state.idleSenders(now, from)
}

func (s *State) idleSenders(now time.Time, from uint64) (page store.IdleSenders, err error) {
	upgraded, err := s.get([]byte{rowUpgraded})
	if upgraded == nil || err != nil {
		return page, err
	}
	changes, err := s.db.NewIter(&pebble.IterOptions{ // its keys are enough, so it reads no payload
		LowerBound: key(rowChange, nil, uint64(s.now().first)+1), UpperBound: []byte{rowChange + 1},
	})
	if err != nil {
		return page, err
	}
	defer func() { err = errors.Join(err, changes.Close()) }()
	stored := func(at uint64) bool { return changes.SeekGE(key(rowChange, nil, at)) && number(changes.Key(), 0) == at }
	for k, v := range s.rows(key(rowSender, nil, from), []byte{rowSender + 1}, false, &err) {
		if len(page.Ops)+page.Kept == store.MaxOutdated {
			page.Next = number(k, 0)
			break
		}
		sent := time.UnixMilli(int64(cmp.Or(number(v, 2), number(upgraded, 0)))) // rows of format 2 have no time
		if now.Sub(sent) < store.SenderMemory || stored(number(v, 0)) {
			page.Kept++
			continue
		}
		if err := changes.Error(); err != nil {
			return store.IdleSenders{}, err
		}
		page.Ops = append(page.Ops, store.Retirement{Sender: number(k, 0), ID: number(v, 1)}.Op())
	}
	return page, err
}
